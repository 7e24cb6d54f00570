/** Creates the users of the application. Every process can run this at every start. */
import { retry } from 'quorate';

/** @param root A client with the credentials of `root`. They are ignored until authentication is enabled. */
export async function enableAuthentication(root, passwords) {
  // All keys with the prefix `quorate/`, because `0` is the character after `/`.
  const features = { access: 'read-write', key: Buffer.from('quorate/'), rangeEnd: Buffer.from('quorate0') };
  const ignoreExisting = (error) => {
    if (error.code !== 'user-exists' && error.code !== 'role-exists') throw error;
  };
  // A change can be interrupted by an election, and is safe to repeat.
  const change = (request) => retry(() => root.cluster.changeUsers(request).catch(ignoreExisting));
  await change({ action: 'add-user', user: 'root', password: passwords.root });
  await change({ action: 'grant-role', user: 'root', role: 'root' });
  await change({ action: 'add-role', role: 'app' });
  await change({ action: 'permit', role: 'app', permission: features });
  await change({ action: 'add-user', user: 'app', password: passwords.app });
  await change({ action: 'grant-role', user: 'app', role: 'app' });
  await change({ action: 'enable' });
}

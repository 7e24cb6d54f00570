import { CoreError, type CoreUsers } from '@quorate/cluster/core';
import { expect, test } from 'vitest';
import { Login } from './login.ts';

test.each(['isBehind', 'isUnknown'] as const)(
  'a node that has not loaded its users serves no client: %s',
  async (why) => {
    const users = { enabled: false, [why]: true };
    const login = new Login(users as unknown as CoreUsers, 'here');
    const key = new TextEncoder().encode('a');
    const objections = () => [
      login.denial?.message,
      login.checkCommand('get', [key])?.message,
      login.checkPermissions([])?.message,
    ];
    for (const message of objections()) expect(message).toMatch(/^LOADING /);
    await expect(login.authenticate('ann', 'a')).rejects.toThrow(/^LOADING /);
    users[why] = false;
    expect(objections()).toEqual([undefined, undefined, undefined]);
  },
);

test('a client must log in again after its password has changed', () => {
  const stale = (): CoreError => new CoreError('invalid-token', 'invalid auth token');
  const own = { users: { objectionToReading: stale, objectionToAdministration: stale } };
  const login = new Login({ enabled: true, as: () => own } as unknown as CoreUsers, 'here', 'ann');
  expect(login.checkCommand('get', [Uint8Array.of(97)])?.message).toMatch(/^NOAUTH /);
  for (const command of ['monitor', 'PING']) expect(login.checkCommand(command, [])?.message).toMatch(/^NOAUTH /);
});

test.each([
  ['ann', 'ann'],
  [undefined, undefined],
])('RESET restores the user of the client certificate, if any: %s', async (certified, user) => {
  const users = { enabled: true, as: () => ({ users: {} }), authenticate: async () => 'ben' };
  const login = new Login(users as unknown as CoreUsers, 'here', certified);
  await login.authenticate('ben', 'of ben');
  expect(login.user).toBe('ben');
  login.reset();
  expect(login.user).toBe(user);
});

test('a correct password sent before authentication is enabled stays valid, and a wrong one does not', async () => {
  const authenticateEarly = async (name: string, password: string) =>
    password === 'right' ? name : Promise.reject(new CoreError('wrong-password', 'wrong'));
  const users = { enabled: false, as: () => ({ users: {} }), authenticateEarly };
  const logins = [1, 2, 3].map(() => new Login(users as unknown as CoreUsers, 'here'));
  await logins[0]!.authenticate('ann', 'right');
  await expect(logins[1]!.authenticate('ann', 'wrong')).rejects.toThrow('no users');
  await logins[2]!.authenticate('default', 'wrong');
  users.enabled = true;
  expect(logins.map((each) => each.denial?.message.slice(0, 6) ?? each.user)).toEqual(['ann', 'NOAUTH', 'NOAUTH']);
});

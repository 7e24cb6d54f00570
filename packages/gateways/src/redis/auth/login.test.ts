import { CoreError, type CoreUsers } from '@quorate/cluster/core';
import { expect, test } from 'vitest';
import { Login } from './login.ts';

test.each(['isBehind', 'isUnknown'] as const)(
  'nobody is served by a node that has not come to its users: %s',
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

test('whose password was changed is asked for it anew', () => {
  const stale = (): CoreError => new CoreError('invalid-token', 'invalid auth token');
  const own = { users: { objectionToReading: stale, objectionToAdministration: stale } };
  const login = new Login({ enabled: true, as: () => own } as unknown as CoreUsers, 'here', 'ann');
  expect(login.checkCommand('get', [Uint8Array.of(97)])?.message).toMatch(/^NOAUTH /);
  for (const command of ['monitor', 'PING']) expect(login.checkCommand(command, [])?.message).toMatch(/^NOAUTH /);
});

test.each([
  ['ann', 'ann'],
  [undefined, undefined],
])('after RESET a client is the user of his certificate, if he has one: %s', async (certified, user) => {
  const users = { enabled: true, as: () => ({ users: {} }), authenticate: async () => 'ben' };
  const login = new Login(users as unknown as CoreUsers, 'here', certified);
  await login.authenticate('ben', 'of ben');
  expect(login.user).toBe('ben');
  login.reset();
  expect(login.user).toBe(user);
});

test('who has said the right password before names count is served afterwards, and nobody else', async () => {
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

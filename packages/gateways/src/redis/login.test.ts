import type { CoreUsers } from '@quorate/cluster/core';
import { expect, test } from 'vitest';
import { Login } from './login.ts';

test('nobody is served by a node that has not yet come to its users again', async () => {
  const users = { enabled: false, isBehind: true };
  const login = new Login(users as CoreUsers, 'here');
  const key = new TextEncoder().encode('a');
  const objections = () => [
    login.objection?.message,
    login.objectionTo('get', [key])?.message,
    login.objectionToDemands([])?.message,
  ];
  for (const message of objections()) expect(message).toMatch(/^LOADING /);
  await expect(login.enter('ann', 'a')).rejects.toThrow(/^LOADING /);
  users.isBehind = false;
  expect(objections()).toEqual([undefined, undefined, undefined]);
});

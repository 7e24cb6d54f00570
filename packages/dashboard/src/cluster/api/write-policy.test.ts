import type { IncomingMessage } from 'node:http';
import { expect, test } from 'vitest';
import { WritePolicy } from './write-policy.ts';

const TOKEN = { 'x-quorate-token': 'secret' };
const may = (headers: object, url = '/', policy = new WritePolicy([], 'secret')): boolean =>
  policy.refusal({ url, headers } as IncomingMessage, false) === undefined;

test('without authentication, only a request with the token may write', () => {
  expect([may(TOKEN), may({}, '/members?token=secret')]).toEqual([true, true]);
  expect([may({}), may({ 'x-quorate-token': 'other' }), may({}, '/?token=')]).toEqual([false, false, false]);
});

test('a node that has no token accepts none', () => {
  expect(may({ 'x-quorate-token': '' }, '/', new WritePolicy([], undefined))).toBe(false);
});

test('a foreign host name that resolves to this machine may not write', () => {
  expect(may({ ...TOKEN, host: 'localhost:7411' })).toBe(true);
  expect(may({ ...TOKEN, host: 'pages.example:7411', origin: 'http://pages.example:7411' })).toBe(false);
});

test('a refusal names the file of the token, and says if the token was wrong', () => {
  const refusal = (headers: object) =>
    new WritePolicy([], 'secret', '/data/n1/dashboard.token').refusal({ url: '/', headers } as IncomingMessage, false);
  expect(refusal({})).toMatch(/^authentication is disabled.*\/data\/n1\/dashboard\.token/);
  expect(refusal({ 'x-quorate-token': 'other' })).toMatch(/^your token is not that of this node/);
});

import type { IncomingMessage } from 'node:http';
import { expect, test } from 'vitest';
import { WritePolicy } from './write-policy.ts';

const may = (remoteAddress: string | undefined, headers: object = {}, localAddress = '10.0.0.1'): boolean =>
  new WritePolicy([]).refusal({ socket: { remoteAddress, localAddress }, headers } as IncomingMessage) === undefined;

test('without authentication, only local clients may write', () => {
  expect(['127.0.0.1', '127.0.0.9', '::1', '::ffff:127.0.0.1'].map((from) => may(from))).toEqual(Array(4).fill(true));
  // An SSH tunnel to a node that listens on a public address connects from that same address.
  expect(may('10.0.0.1')).toBe(true);
  expect(['10.0.0.7', '::ffff:10.0.0.7', 'fe80::1', undefined].map((from) => may(from))).toEqual(Array(4).fill(false));
});

test('a foreign host name that resolves to this machine may not write', () => {
  expect(may('127.0.0.1', { host: 'localhost:7411' })).toBe(true);
  expect(may('127.0.0.1', { host: 'pages.example:7411', origin: 'http://pages.example:7411' })).toBe(false);
});

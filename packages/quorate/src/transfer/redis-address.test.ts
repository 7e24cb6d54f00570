import { expect, test } from 'vitest';
import { readRedisAddress } from './redis-address.ts';

test.each([
  ['redis://host', '0', []],
  ['redis://host/2', '2', []],
  ['redis://host?db=2', '2', []],
  ['redis://:a%23b@host/3?db=2', '3', ['a#b']],
  ['rediss://ann:secret@host', '0', ['ann', 'secret']],
  ['redis://host?username=ann&password=secret', '0', ['ann', 'secret']],
])('%s is database %s, with %o for AUTH', (address, database, words) => {
  expect(readRedisAddress(address)).toMatchObject({ database, words });
});

test.each(['redis://:sec#ret@host', 'redis://:sec%ret@host', 'redis://:12/secret@host'])(
  '%s is refused with how a password is written, and without it',
  (address) => {
    expect(() => readRedisAddress(address)).toThrow(/^"redis:\/\/…@host" is not a Redis URL: .* as %23/);
  },
);

test('an address of Valkey is one of Redis, and keeps its TLS', () => {
  expect(['valkey://host', 'valkeys://host'].map((each) => readRedisAddress(each).url.protocol)).toEqual([
    'redis:',
    'rediss:',
  ]);
});

import { expect, test } from 'vitest';
import { readRedisAddress } from './redis-address.ts';

test.each([
  ['redis://host', '0', []],
  ['redis://host/2', '2', []],
  ['redis://host?db=2', '2', []],
  ['redis://:a%23b@host/3?db=2', '3', ['a#b']],
  ['rediss://ann:secret@host', '0', ['ann', 'secret']],
  ['redis://host?username=ann&password=secret', '0', ['ann', 'secret']],
])('%s selects database %s, with %o for AUTH', (address, database, words) => {
  expect(readRedisAddress(address)).toMatchObject({ database, words });
});

test.each(['redis://:sec#ret@host', 'redis://:sec%ret@host', 'redis://:12/secret@host'])(
  'rejects %s with advice on encoding, without showing the password',
  (address) => {
    expect(() => readRedisAddress(address)).toThrow(/^"redis:\/\/…@host" is not a Redis URL: .* as %23/);
  },
);

test('treats Valkey URLs as Redis URLs, preserving TLS', () => {
  expect(['valkey://host', 'valkeys://host'].map((each) => readRedisAddress(each).url.protocol)).toEqual([
    'redis:',
    'rediss:',
  ]);
});

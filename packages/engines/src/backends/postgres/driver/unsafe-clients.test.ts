import { expect, test } from 'vitest';
import { refuseBinary, refuseVersion3 } from './unsafe-clients.ts';

test('a reserved connection is refused only with postgres.js 3', () => {
  refuseVersion3({ query() {}, release() {} });
  refuseVersion3({ unsafe() {}, release() {}, batch() {} });
  expect(() => refuseVersion3({ unsafe() {}, release() {} })).toThrow('version 4 or later of postgres.js');
});

test('a client with the binary option is refused', () => {
  refuseBinary({ options: {}, binary: false });
  for (const client of [{ options: { binary: true } }, { binary: true }])
    expect(() => refuseBinary(client)).toThrow('binary option');
});

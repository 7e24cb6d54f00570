import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { bytesOf } from './rows.ts';

test('bytes from another realm are accepted', () => {
  expect(bytesOf(runInNewContext('Uint8Array.of(1, 2, 3).subarray(1)'))).toEqual(Uint8Array.of(2, 3));
});

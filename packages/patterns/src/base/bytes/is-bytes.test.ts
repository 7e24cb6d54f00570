import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { isBytes } from '../index.ts';

test('isBytes recognises a Uint8Array from any realm, and nothing else', () => {
  expect([new Uint8Array(2), Buffer.from('a'), runInNewContext('new Uint8Array(1)')].map(isBytes)).toEqual([
    true,
    true,
    true,
  ]);
  expect(['a', [1], new Uint16Array(1), new ArrayBuffer(1), null, undefined, {}].some(isBytes)).toBe(false);
});

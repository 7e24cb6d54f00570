import { expect, test } from 'vitest';
import { FencedResource, type FencingToken } from './index.ts';

test('tokens that arrive as strings are compared numerically', () => {
  const resource = new FencedResource('8' as unknown as number);
  const admitted = ['9', '10', '9', 11, 'x'].map((token) => resource.admit(token as unknown as FencingToken));
  expect(admitted).toEqual([true, true, false, true, false]);
  expect(resource.highest).toBe(11);
});

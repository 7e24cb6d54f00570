import { expect, test } from 'vitest';
import { firstToken } from './follower-reads.ts';

test('initial tokens are integers 2^20 apart, and the same for signed and unsigned random bits', () => {
  expect([firstToken(() => 0), firstToken(() => 1), firstToken(() => 2)]).toEqual([0, 1_048_576, 2_097_152]);
  expect(firstToken(() => -1)).toBe((2 ** 32 - 1) * 2 ** 20);
  expect(Number.isSafeInteger(firstToken(() => -1) + 2 ** 20)).toBe(true);
});

test('a random fraction yields the same token as the equivalent 32 bits', () => {
  expect(firstToken(() => 0.75)).toBe(firstToken(() => 0.75 * 2 ** 32));
  expect(firstToken(() => 0.123456789) % 2 ** 20).toBe(0);
});

import { expect, test } from 'vitest';
import { parseDuration } from './duration.ts';

test.each([
  ['0', 0],
  ['1m30s', 90_000],
  ['.5h', 1_800_000],
  ['1500us', 1.5],
  ['2d', 172_800_000],
])('%s is %d ms', (text, ms) => {
  expect(parseDuration(text)).toBe(ms);
});

test.each(['', '5', '-5s', 'abc 5s', '5s ', '5 s', '1x', '1s'.repeat(33)])('%j is not a duration', (text) => {
  expect(parseDuration(text)).toBeUndefined();
});

import { expect, test } from 'vitest';
import { formatDuration, formatRelative } from '../views/format.ts';
import { durationTicks, formatValue } from './labels.ts';

test.each([
  [[0, 90_000, 180_000], '0, 1.5 min, 3 min'],
  [[0, 40_000, 80_000], '0, 40 s, 80 s'],
  [[0, 120_000, 240_000], '0, 2 min, 4 min'],
  [[0, 500, 1000], '0, 0.5 s, 1 s'],
])('the ticks %j have one unit and are not rounded', (ticks, text) => {
  expect(durationTicks(ticks).join(', ')).toBe(text);
});

test('a short duration keeps a decimal, unlike a relative time', () => {
  expect([formatDuration(90_000), formatRelative(0, 150_000)]).toEqual(['1.5 min', '2 min ago']);
});

test('a gap does not read as zero', () => {
  expect([formatValue('count', null), formatValue('count', 0)]).toEqual(['not measured', '0']);
});

import { expect, test } from 'vitest';
import { RejoinGrace } from './rejoin-grace.ts';

test('a second outage does not use up a grace period, but endless outages do', () => {
  const grace = new RejoinGrace();
  grace.around(new Map([['ann', null]]), 0);
  const sizes = Array.from({ length: 12 }, (_, i) => grace.around(new Map(), (i + 1) * 20_000).size);
  expect(sizes.join('')).toBe('111111111100');
});

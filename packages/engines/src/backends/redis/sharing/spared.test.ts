import { expect, test } from 'vitest';
import { Spared } from './spared.ts';

test('a second outage does not use up the time of who is spared, and outages without end do', () => {
  const spared = new Spared();
  spared.around(new Map([['ann', null]]), 0);
  const sizes = Array.from({ length: 12 }, (_, i) => spared.around(new Map(), (i + 1) * 20_000).size);
  expect(sizes.join('')).toBe('111111111100');
});

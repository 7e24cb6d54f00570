import { expect, test } from 'vitest';
import { moreRows, type Rows } from './quota-rows.ts';

test.each([[[]], [[0, 1]], [[999]], [[5, 150, 998]]])('a quota that has the places %j comes to have all', (there) => {
  const places = new Set<number>(there);
  const next = (made?: Rows) => moreRows(places.size, made, 1, 1000);
  for (let rows = next(); rows !== undefined; rows = next(rows)) for (let i = rows[0]; i < rows[1]; i++) places.add(i);
  expect([places.size, Math.max(...places)]).toEqual([1000, 999]);
});

test('rows that do not show once they are made are not made for ever', () => {
  expect(moreRows(0, [0, 100], 1, 1000)).toBeUndefined();
});

import { expect, test } from 'vitest';
import { moreRows, type Rows } from './quota-rows.ts';

test.each([[[]], [[0, 1]], [[999]], [[5, 150, 998]]])(
  'a quota that has only the slots %j gets all of them',
  (existing) => {
    const slots = new Set<number>(existing);
    const next = (inserted?: Rows) => moreRows(slots.size, inserted, 1, 1000);
    for (let rows = next(); rows !== undefined; rows = next(rows)) for (let i = rows[0]; i < rows[1]; i++) slots.add(i);
    expect([slots.size, Math.max(...slots)]).toEqual([1000, 999]);
  },
);

test('rows that stay invisible after an insert are not inserted for ever', () => {
  expect(moreRows(0, [0, 100], 1, 1000)).toBeUndefined();
});

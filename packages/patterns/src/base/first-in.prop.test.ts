import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { FirstIn } from './first-in.ts';

test('the oldest entry matches a fresh iteration after any insertions and deletions', async () => {
  const steps = fc.array(
    fc.tuple(fc.constantFrom('put', 'move', 'drop', 'take', 'look'), fc.integer({ min: 0, max: 5 })),
  );
  await fc.assert(
    fc.property(steps, (all) => {
      const map = new Map<number, object>();
      const first = new FirstIn(map);
      for (const [what, key] of all) {
        if (what === 'put' && !map.has(key)) map.set(key, {});
        if (what === 'drop') map.delete(key);
        if (what === 'take') {
          const expected = [...map][0];
          expect(first.take()).toEqual(expected);
          if (expected !== undefined) map.set(...expected);
        }
        if (what === 'move') {
          map.delete(key);
          map.set(key, {});
        }
        if (what === 'look') expect(first.entry).toEqual([...map][0]);
      }
      expect(first.entry?.[1]).toBe([...map.values()][0]);
    }),
  );
});

test('values replaced in place are found after restart', () => {
  const map = new Map([['a', 1]]);
  const first = new FirstIn(map);
  expect(first.entry).toEqual(['a', 1]);
  map.set('b', 2).set('a', 3);
  first.restart();
  expect(first.entry).toEqual(['a', 3]);
});

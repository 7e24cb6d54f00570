import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { SortedList } from './sorted-list.ts';

test('a sorted list matches a sorted array after any changes', async () => {
  const compare = (a: number, b: number): number => a - b;
  await fc.assert(
    fc.property(fc.uniqueArray(fc.nat(5000), { maxLength: 1500 }), fc.array(fc.nat(5000)), (first, changes) => {
      const model = first.sort(compare);
      const list = new SortedList([...model], compare);
      for (const item of changes) {
        const at = model.indexOf(item);
        if (at < 0) {
          model.push(item);
          model.sort(compare);
          list.add(item);
        } else {
          model.splice(at, 1);
          list.remove(item);
          list.remove(item);
        }
        expect(list.size).toBe(model.length);
        expect(list.countBefore((other) => other < item)).toBe(model.filter((other) => other < item).length);
      }
      expect(list.items).toEqual(model);
      for (const at of [0, 1, -1, 300, -300, 2000]) expect(list.at(at)).toBe(model.at(at));
      expect(list.slice(-2, 5)).toEqual(model.slice(0, 3));
      expect(list.slice(250, 700)).toEqual(model.slice(250, 950));
    }),
    { numRuns: 50 },
  );
});

import { DotContext } from '@quorate/patterns/time';
import { expect, test, vi } from 'vitest';
import { CellEdit } from '../api/cell-store.ts';
import { cellsType, kinds, type States } from './kinds.ts';

const NAMES = Array.from({ length: 4096 }, (_, i) => `name ${i}`);

function removedOneByOne(state: States['cells']): States['cells'] {
  const edit = new CellEdit(state, 'a', 1);
  for (const name of edit.cells.names) edit.remove(name);
  return edit.delta;
}

test.each([removedOneByOne, kinds.cells.clear])('clearing a large key takes about linear time', (clear) => {
  const filling = new CellEdit(cellsType.empty, 'a', 1);
  for (const name of NAMES) filling.set(name, new Uint8Array(1));
  const { merge } = DotContext.prototype;
  let runs = 0;
  using _ = vi.spyOn(DotContext.prototype, 'merge').mockImplementation(function (this: DotContext, other) {
    runs += this.runCount + other.runCount;
    return merge.call(this, other);
  });
  expect(cellsType.keys(cellsType.merge(filling.merged, clear(filling.merged)))).toEqual([]);
  expect(runs).toBeLessThan(20 * NAMES.length);
});

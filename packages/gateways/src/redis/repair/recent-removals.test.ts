import type { CellChange, Cells } from '@quorate/cluster/store';
import { expect, test } from 'vitest';
import { INCREMENT_TAGS } from '../data/type-tags.ts';
import { RecentRemovals } from './recent-removals.ts';

test('removed shares are remembered when the generation changes during a delete', () => {
  const removals = new RecentRemovals();
  const share = { actor: 'a', count: 1, bytes: Uint8Array.of(49) };
  const change = { before: { size: 1, shares: () => [share] }, names: [INCREMENT_TAGS.s] } as unknown as CellChange;
  const after = { shares: () => [] } as unknown as Cells;
  removals.follow('views', change, after);
  removals.noteDeleted('x'.repeat(5_000_000));
  removals.noteDeleted('views');
  expect([removals.wasCount('views'), removals.wasDeleted('views')]).toEqual([true, true]);
});

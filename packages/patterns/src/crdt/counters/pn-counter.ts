/**
 * A counter that supports increments and decrements, as the difference of two grow-only counters. Shapiro et al., "A
 * Comprehensive Study …", 2011, specification 7.
 *
 * It cannot enforce a lower bound, because two replicas may each take the last item. Use a bounded counter for
 * inventory. To reset it, embed it in an OR-map and remove its key.
 */
import type { Crdt } from '../crdt.ts';
import { type GCounter, gCounter } from './g-counter.ts';

export interface PnCounter {
  readonly up: GCounter;
  readonly down: GCounter;
}

export interface PnCounterType extends Crdt<PnCounter> {
  /** Returns a delta in which `actor` adds `by` (a positive safe integer, default 1). */
  increment(state: PnCounter, actor: string, by?: number): PnCounter;
  /** Returns a delta in which `actor` subtracts `by` (a positive safe integer, default 1). */
  decrement(state: PnCounter, actor: string, by?: number): PnCounter;
  value(state: PnCounter): number;
}

export const pnCounter: PnCounterType = {
  name: 'pn-counter',
  code: 2,
  empty: { up: gCounter.empty, down: gCounter.empty },
  merge: (a, b) => {
    const up = gCounter.merge(a.up, b.up);
    const down = gCounter.merge(a.down, b.down);
    return up === a.up && down === a.down ? a : { up, down };
  },
  equals: (a, b) => gCounter.equals(a.up, b.up) && gCounter.equals(a.down, b.down),
  write: (state, writer) => {
    gCounter.write(state.up, writer);
    gCounter.write(state.down, writer);
  },
  read: (reader) => ({ up: gCounter.read(reader), down: gCounter.read(reader) }),
  increment: (state, actor, by = 1) => ({ up: gCounter.increment(state.up, actor, by), down: gCounter.empty }),
  decrement: (state, actor, by = 1) => ({ up: gCounter.empty, down: gCounter.increment(state.down, actor, by) }),
  value: (state) => {
    const [up, down] = [gCounter.value(state.up), gCounter.value(state.down)];
    // The totals may exceed the safe integer range even though their difference is small.
    return Number.isSafeInteger(up + down) ? up - down : Number(exactly(state.up) - exactly(state.down));
  },
};

function exactly({ counters }: PnCounter['up']): bigint {
  let sum = 0n;
  for (const counter of counters) sum += BigInt(counter);
  return sum;
}

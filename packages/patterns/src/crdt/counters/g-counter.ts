/**
 * Grow-only counter. Each actor increments only its own entry, and merge takes the maximum of each entry. Shapiro,
 * Preguiça, Baquero, Zawirski, "A Comprehensive Study of Convergent and Commutative Replicated Data Types", 2011,
 * specification 6.
 *
 * An actor that loses its state and restarts from 0 silently loses increments. Use an `ActorId` with a new epoch.
 */
import { assert } from '../../base/index.ts';
import { VectorClock } from '../../time/index.ts';
import type { Crdt } from '../crdt.ts';

/** The state of a grow-only counter: the total increments per actor. */
export type GCounter = VectorClock;

export interface GCounterType extends Crdt<GCounter> {
  /** Returns a delta in which `actor` adds `by` (a positive safe integer, default 1). O(log actors). */
  increment(state: GCounter, actor: string, by?: number): GCounter;
  /** Returns the sum over all actors. O(actors). */
  value(state: GCounter): number;
}

export const gCounter: GCounterType = {
  name: 'g-counter',
  code: 1,
  empty: VectorClock.empty,
  merge: (a, b) => a.merge(b),
  equals: (a, b) => a.equals(b),
  write: (state, writer) => state.write(writer),
  read: (reader) => VectorClock.read(reader),
  increment: (state, actor, by = 1) => {
    assert(Number.isSafeInteger(by) && by > 0, 'the increment of a counter must be a safe integer above 0');
    return VectorClock.empty.advance(actor, state.get(actor) + by);
  },
  value: (state) => total(state),
};

/** Returns the sum of a vector clock's counters. */
export function total(clock: VectorClock): number {
  let sum = 0;
  for (const counter of clock.counters) sum += counter;
  return sum;
}

/**
 * The content of a register: its value, and one mark per proposer. A mark is the ballot of that proposer's latest
 * change in the value's history. A proposer whose phase 2 failed uses it to find out whether its change took effect
 * anyway, however many changes followed. The paper leaves this to clients. Immutable.
 */
import { type Ballot, compareBallots } from '../ballot.ts';

export interface Held<Value> {
  /** Undefined for a tombstone. */
  readonly value: Value | undefined;
  /** At most one per proposer, and at most `MARKS_MAX` in total. */
  readonly marks: readonly Ballot[];
}

/** The maximum number of marks per register. Beyond it, the oldest mark is dropped. */
export const MARKS_MAX = 16;

/** Returns a register's content after a change to `value` under `ballot`. O(marks). */
export function heldAfter<Value>(
  before: Held<Value> | undefined,
  value: Value | undefined,
  ballot: Ballot,
): Held<Value> {
  const others = (before?.marks ?? []).filter(({ node }) => node !== ballot.node);
  if (others.length >= MARKS_MAX) others.sort(compareBallots).shift();
  return { value, marks: [...others, ballot] };
}

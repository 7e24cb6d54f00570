/**
 * A counter that never goes below 0 and needs no coordination. An actor may decrement only by as many rights as it
 * holds. An increment creates rights for the incrementing actor, and actors can transfer rights to each other.
 *
 * Balegas, Serra, Duarte, Ferreira, Rodrigues, Preguiça, Shapiro, Najafzadeh, "Extending Eventually Consistent Cloud
 * Databases for Enforcing Numeric Invariants", SRDS 2015, section 4: R[i][j] is the rights transferred from i to j,
 * R[i][i] the increments of i, and U[i] the rights that i has consumed.
 *
 * For a bound other than 0, count the distance from that bound. Rights are lost with the actor that holds them, so
 * transfer them before retiring an actor.
 */
import { assert, type ByteReader, type ByteWriter, textKey, wellFormedKey } from '../../base/index.ts';
import { VectorClock } from '../../time/index.ts';
import type { Crdt } from '../crdt.ts';
import { total } from './g-counter.ts';

export interface BoundedCounter {
  /** Total increments per actor. */
  readonly added: VectorClock;
  /** Total decrements per actor. */
  readonly used: VectorClock;
  /** Transferred rights, by sender and then by receiver. The two always differ. */
  readonly given: ReadonlyMap<string, VectorClock>;
}

export interface BoundedCounterType extends Crdt<BoundedCounter> {
  /** Returns a delta that adds `by` (default 1) and gives `actor` that many rights. */
  increment(state: BoundedCounter, actor: string, by?: number): BoundedCounter;
  /**
   * Returns a delta that subtracts `by` (default 1), or undefined if `actor` has too few rights and needs a transfer.
   */
  decrement(state: BoundedCounter, actor: string, by?: number): BoundedCounter | undefined;
  /** Returns a delta that transfers `count` rights, or undefined if `from` has too few. Only `from` may call this. */
  transfer(state: BoundedCounter, from: string, to: string, count: number): BoundedCounter | undefined;
  /** Returns how much `actor` may decrement, at least 0. O(actors). */
  rights(state: BoundedCounter, actor: string): number;
  /** Returns the value. It is clamped to 0 if a decrement arrives before the increment that allowed it. O(actors). */
  value(state: BoundedCounter): number;
}

const NOTHING: BoundedCounter = { added: VectorClock.empty, used: VectorClock.empty, given: new Map() };

/**
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/leaderless/records/kinds.ts.
 */
export const boundedCounter: BoundedCounterType = {
  name: 'bounded-counter',
  code: 3,
  empty: NOTHING,
  merge: (a, b) => {
    const added = a.added.merge(b.added);
    const used = a.used.merge(b.used);
    const given = mergeGiven(a.given, b.given);
    return added === a.added && used === a.used && given === a.given ? a : { added, used, given };
  },
  equals: (a, b) =>
    a.added.equals(b.added) &&
    a.used.equals(b.used) &&
    a.given.size === b.given.size &&
    [...a.given].every(([from, to]) => b.given.get(from)?.equals(to) === true),
  write,
  read,
  increment: (state, actor, by = 1) => {
    const added = VectorClock.empty.advance(actor, state.added.get(actor) + positive(by));
    return { ...NOTHING, added };
  },
  decrement: (state, actor, by = 1) => {
    if (rights(state, actor) < positive(by)) return undefined;
    return { ...NOTHING, used: VectorClock.empty.advance(actor, state.used.get(actor) + by) };
  },
  transfer: (state, giver, receiver, count) => {
    const from = wellFormedKey(giver, 'an actor');
    const to = textKey(receiver, 'an actor');
    assert(from !== to, 'rights must be transferred to a different actor');
    if (rights(state, from) < positive(count)) return undefined;
    const before = state.given.get(from)?.get(to) ?? 0;
    return { ...NOTHING, given: new Map([[from, VectorClock.empty.advance(to, before + count)]]) };
  },
  rights,
  value: (state) => Math.max(0, total(state.added) - total(state.used)),
};

function positive(by: number): number {
  assert(Number.isSafeInteger(by) && by > 0, 'the amount for a bounded counter must be a safe integer above 0');
  return by;
}

function rights(state: BoundedCounter, owner: string): number {
  const actor = textKey(owner, 'an actor');
  let count = state.added.get(actor) - state.used.get(actor);
  for (const [from, to] of state.given) count += from === actor ? -total(to) : to.get(actor);
  return Math.max(0, count);
}

function mergeGiven(a: BoundedCounter['given'], b: BoundedCounter['given']): BoundedCounter['given'] {
  let merged: Map<string, VectorClock> | undefined;
  for (const [from, theirs] of b) {
    const mine = a.get(from) ?? VectorClock.empty;
    const both = mine.merge(theirs);
    if (both === mine) continue;
    merged ??= new Map(a);
    merged.set(from, both);
  }
  return merged ?? a;
}

function write(state: BoundedCounter, writer: ByteWriter): void {
  state.added.write(writer);
  state.used.write(writer);
  writer.uint(state.given.size);
  for (const from of [...state.given.keys()].sort()) {
    writer.text(from);
    state.given.get(from)!.write(writer);
  }
}

function read(reader: ByteReader): BoundedCounter {
  const added = VectorClock.read(reader);
  const used = VectorClock.read(reader);
  const given = new Map<string, VectorClock>();
  let previous: string | undefined;
  // An entry takes at least 5 bytes: two names (one may be empty), a count and a counter.
  for (let left = reader.count(5); left > 0; left--) {
    const from = reader.text();
    assert(
      previous === undefined || previous < from,
      "the senders of a bounded counter's transfers must be in ascending order",
    );
    const to = VectorClock.read(reader);
    assert(to.size > 0 && to.get(from) === 0, 'each sender must have transferred rights to a different actor');
    given.set(from, to);
    previous = from;
  }
  return { added, used, given };
}

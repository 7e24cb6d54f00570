/**
 * Dotted version vector set: a key's current values (siblings) and their causal history in one compact clock. Almeida,
 * Baquero, Gonçalves, Preguiça, Fonte, "Scalable and Accurate Causality Tracking for Eventually Consistent Stores",
 * DAIS 2014, section 5.
 *
 * A plain version vector with one entry per server cannot represent two concurrent writes through the same server. It
 * either loses one or accumulates siblings without bound. Here each value has its own dot, so a write replaces exactly
 * the values that its client had read. The number of siblings is bounded by true concurrency, and the number of entries
 * by the servers that wrote the key.
 *
 * An entry (actor, n, [v₁ … v_k]) means that the actor's writes up to n have been seen, and writes n−k+1 … n are
 * current, newest first. `anonymous` values come from a client and have no dot until a server calls `update`.
 *
 * Immutable. Use actors with an epoch (see `ActorId`), or a node that loses its disk will reuse dots.
 */
import { assert, textKey } from '../base/index.ts';
import type { CausalOrder } from './vector-clock.ts';
import { VectorClock } from './vector-clock.ts';

export interface DvvEntry<V> {
  readonly actor: string;
  /** The counter of the actor's latest write seen. */
  readonly counter: number;
  /** The actor's current values, newest first. The value at index i has the dot `counter − i`. */
  readonly values: readonly V[];
}

/**
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/leaderless/partitions/quorum/writes.ts.
 */
export class DottedVersionVectorSet<V> {
  /** Sorted by actor. */
  readonly entries: readonly DvvEntry<V>[];
  readonly anonymous: readonly V[];

  private constructor(entries: readonly DvvEntry<V>[], anonymous: readonly V[]) {
    this.entries = entries;
    this.anonymous = anonymous;
  }

  /** Creates a client's write from a value and the context of its last read (`VectorClock.empty` for a blind write). */
  static write<V>(context: VectorClock, ...values: V[]): DottedVersionVectorSet<V> {
    const entries = context.actors.map((actor, at) => ({ actor, counter: context.counters[at]!, values: [] }));
    return new DottedVersionVectorSet<V>(entries, values);
  }

  /**
   * Creates a set from entries in any order. Throws if an entry has more values than its counter, or an actor appears
   * twice.
   */
  static of<V>(entries: Iterable<DvvEntry<V>>, anonymous: readonly V[] = []): DottedVersionVectorSet<V> {
    const byActor = new Map<string, DvvEntry<V>>();
    for (const entry of entries) {
      const { counter, values } = entry;
      const actor = textKey(entry.actor, 'an actor');
      assert(values.length <= counter, `actor ${actor} cannot have more values than writes`);
      assert(!byActor.has(actor), `actor ${actor} must appear only once`);
      byActor.set(actor, { actor, counter, values });
    }
    const sorted = [...byActor.keys()].sort().map((actor) => byActor.get(actor)!);
    return new DottedVersionVectorSet(sorted, anonymous);
  }

  /** The causal context, which a client reads and passes back with its next write. The paper calls this `join`. */
  get context(): VectorClock {
    return VectorClock.of(this.entries.map(({ actor, counter }) => [actor, counter]));
  }

  /** All current values. */
  get values(): V[] {
    return [...this.anonymous, ...this.entries.flatMap(({ values }) => values)];
  }

  /** The number of current values. More than 1 means that there are siblings. */
  get size(): number {
    return this.entries.reduce((sum, { values }) => sum + values.length, this.anonymous.length);
  }

  /**
   * Merges two sets, keeping the values that neither side knows to be overwritten (the paper's `sync`). Commutative and
   * idempotent, and also associative if there are no anonymous values. O(entries).
   */
  merge(other: DottedVersionVectorSet<V>): DottedVersionVectorSet<V> {
    if (this === other) return this;
    const order = this.compare(other);
    // If one set strictly dominates the other, the older set's anonymous values are overwritten.
    const anonymous =
      order === 'before'
        ? other.anonymous
        : order === 'after'
          ? this.anonymous
          : [...new Set([...this.anonymous, ...other.anonymous])];
    const entries: DvvEntry<V>[] = [];
    for (let i = 0, j = 0; i < this.entries.length || j < other.entries.length;) {
      const a = this.entries[i];
      const b = other.entries[j];
      if (b === undefined || (a !== undefined && a.actor < b.actor)) {
        entries.push(a!);
        i += 1;
      } else if (a === undefined || b.actor < a.actor) {
        entries.push(b);
        j += 1;
      } else {
        entries.push(a.counter >= b.counter ? mergeEntry(a, b) : mergeEntry(b, a));
        i += 1;
        j += 1;
      }
    }
    return new DottedVersionVectorSet(entries, anonymous);
  }

  /**
   * Applies this write at the server `actor`, whose stored set is `current`. Values that the client had read are
   * replaced, and the others remain as siblings. The new value gets the actor's next dot. This set must hold exactly
   * one anonymous value.
   */
  update(
    actor: string,
    current: DottedVersionVectorSet<V> = new DottedVersionVectorSet<V>([], []),
  ): DottedVersionVectorSet<V> {
    assert(this.anonymous.length === 1, 'a write must have exactly one value');
    const context = new DottedVersionVectorSet<V>(this.entries, []);
    const merged = context.merge(current);
    const name = textKey(actor, 'an actor');
    return new DottedVersionVectorSet(withEvent(merged.entries, name, this.anonymous[0]!), merged.anonymous);
  }

  /** Compares the causal histories, ignoring the values. */
  compare(other: DottedVersionVectorSet<V>): CausalOrder {
    return this.context.compare(other.context);
  }

  /**
   * Keeps only the newest value according to `order` (negative if `a` is older; the first wins a tie). The causal
   * history is unchanged.
   *
   * The value keeps its dot if it is the newest in its entry. Otherwise it is anonymous until the next `update`,
   * because an entry cannot express that only an older write is current. Giving it the newer dot would make replicas
   * diverge.
   */
  latest(order: (a: V, b: V) => number): DottedVersionVectorSet<V> {
    const last = this.last(order);
    if (last === undefined) return this;
    const home = this.entries.find(({ values }) => values[0] === last);
    const entries = this.entries.map((entry) => ({ ...entry, values: entry === home ? [last] : [] }));
    return new DottedVersionVectorSet(entries, home === undefined ? [last] : []);
  }

  last(order: (a: V, b: V) => number): V | undefined {
    return this.values.reduce<V | undefined>(
      (best, v) => (best === undefined || order(best, v) < 0 ? v : best),
      undefined,
    );
  }

  /** Replaces all values with the result of `combine`, which is anonymous until the next `update`. */
  reconcile(combine: (values: V[]) => V): DottedVersionVectorSet<V> {
    const entries = this.entries.map(({ actor, counter }) => ({ actor, counter, values: [] }));
    return new DottedVersionVectorSet<V>(entries, [combine(this.values)]);
  }

  map<W>(change: (value: V) => W): DottedVersionVectorSet<W> {
    const entries = this.entries.map(({ actor, counter, values }) => ({ actor, counter, values: values.map(change) }));
    return new DottedVersionVectorSet(entries, this.anonymous.map(change));
  }
}

/**
 * Merges two entries of one actor, where `a.counter >= b.counter`. A value survives unless the other side has seen and
 * dropped it.
 */
function mergeEntry<V>(a: DvvEntry<V>, b: DvvEntry<V>): DvvEntry<V> {
  const knownToB = b.counter - b.values.length;
  // Keep the values of `a` whose dots are above the highest dot that `b` has dropped.
  return { actor: a.actor, counter: a.counter, values: a.values.slice(0, Math.max(0, a.counter - knownToB)) };
}

function withEvent<V>(entries: readonly DvvEntry<V>[], actor: string, value: V): DvvEntry<V>[] {
  const before = entries.find((entry) => entry.actor === actor) ?? { counter: 0, values: [] };
  const event = { actor, counter: before.counter + 1, values: [value, ...before.values] };
  return [...entries.filter((entry) => entry.actor < actor), event, ...entries.filter((entry) => entry.actor > actor)];
}

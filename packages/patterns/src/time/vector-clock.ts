/**
 * Vector clock: one counter per actor. It captures causality exactly: a happened before b if and only if a < b, and
 * concurrent events are incomparable. A version vector is the same structure, advanced only by writes.
 *
 * Fidge, "Timestamps in Message-Passing Systems That Preserve the Partial Ordering", 1988; Mattern, "Virtual Time and
 * Global States of Distributed Systems", 1989; Parker et al., "Detection of Mutual Inconsistency in Distributed
 * Systems", 1983 (version vectors). Pruning follows DeCandia et al., "Dynamo", SOSP 2007, section 4.4, with Riak's four
 * limits.
 *
 * Immutable. Actors are sorted, so merge and compare take one pass over two arrays. An absent actor has the counter 0,
 * and zeros are never stored.
 */
import { assert, type ByteReader, type ByteWriter, expectWellFormed, textKey } from '../base/index.ts';
import { placeOf, withInserted, withReplaced } from './sorted-names.ts';

export type CausalOrder = 'before' | 'after' | 'equal' | 'concurrent';

/** Limits for {@link VectorClock.prune}, with Riak's defaults. */
export interface PruneLimits {
  /** Never prune at or below this many actors. Default 50. */
  readonly smallCount?: number;
  /** Above this many actors, prune all that are older than `youngMs`. Default 50. */
  readonly bigCount?: number;
  /** Never prune an actor that advanced within this many milliseconds. Default 20,000. */
  readonly youngMs?: number;
  /** Above `smallCount` actors, prune those that have not advanced for this many milliseconds. Default 86,400,000. */
  readonly oldMs?: number;
}

const NONE: readonly never[] = [];

export class VectorClock {
  static readonly empty: VectorClock = new VectorClock(NONE, NONE, undefined);

  /** The actors, distinct and sorted by UTF-16 code unit. */
  readonly actors: readonly string[];
  /** The counters, parallel to `actors`. Each is a positive safe integer. */
  readonly counters: readonly number[];
  /** When each actor last advanced, in milliseconds since the epoch, if provided. Used only for pruning. */
  readonly #touchedMs: readonly number[] | undefined;

  private constructor(
    actors: readonly string[],
    counters: readonly number[],
    touchedMs: readonly number[] | undefined,
  ) {
    this.actors = actors;
    this.counters = counters;
    this.#touchedMs = touchedMs;
  }

  /**
   * Creates a clock, omitting zeros. Throws for a duplicate actor or a counter that is not a non-negative safe integer.
   */
  static of(entries: Iterable<readonly [actor: string, counter: number]>): VectorClock {
    let clock = VectorClock.empty;
    for (const [actor, counter] of entries) {
      assert(clock.get(actor) === 0, `actor ${actor} must appear only once`);
      if (counter !== 0) clock = clock.advance(actor, counter);
    }
    return clock;
  }

  /** The number of actors with a counter above 0. */
  get size(): number {
    return this.actors.length;
  }

  /** Returns the actor's counter, or 0 if it has none. O(log n). */
  get(actor: string): number {
    const at = placeOf(this.actors, textKey(actor, 'an actor'));
    return at < 0 ? 0 : this.counters[at]!;
  }

  *entries(): IterableIterator<[actor: string, counter: number]> {
    for (let i = 0; i < this.actors.length; i++) yield [this.actors[i]!, this.counters[i]!];
  }

  /**
   * Returns the clock after `by` more events of `actor`. `atMs` (milliseconds since the epoch) is needed only for
   * pruning. Throws if the actor is not a well-formed string, because the clock could not be encoded. O(n).
   */
  advance(actor: string, by: number = 1, atMs?: number): VectorClock {
    assert(Number.isSafeInteger(by) && by > 0, 'the increment of a vector clock must be a safe integer above 0');
    const name = textKey(actor, 'an actor');
    const at = placeOf(this.actors, name);
    if (at < 0) {
      expectWellFormed(name, 'an actor');
      return new VectorClock(
        withInserted(this.actors, ~at, name),
        withInserted(this.counters, ~at, by),
        this.#timed(atMs, (timesMs) => withInserted(timesMs, ~at, atMs ?? 0)),
      );
    }
    const counter = this.counters[at]! + by;
    assert(Number.isSafeInteger(counter), `the counter of ${name} must stay a safe integer`);
    return new VectorClock(
      this.actors,
      withReplaced(this.counters, at, counter),
      this.#timed(atMs, (timesMs) => withReplaced(timesMs, at, Math.max(timesMs[at]!, atMs ?? 0))),
    );
  }

  /** Returns the pointwise maximum of both clocks, or `this` if `other` adds nothing. O(n + m). */
  merge(other: VectorClock): VectorClock {
    if (other === this || other.actors.length === 0) return this;
    if (this.actors.length === 0) return other;
    // Without pruning times to merge, the no-change case can be detected without allocating.
    const timeless = this.#touchedMs === undefined && other.#touchedMs === undefined;
    if (timeless && this.descends(other)) return this;
    const actors: string[] = [];
    const counters: number[] = [];
    const touched: number[] | undefined = timeless ? undefined : [];
    let isMore = false;
    let i = 0;
    let j = 0;
    while (i < this.actors.length || j < other.actors.length) {
      const a = this.actors[i];
      const b = other.actors[j];
      const mine = b === undefined || (a !== undefined && a <= b);
      const theirs = a === undefined || (b !== undefined && b <= a);
      const x = mine ? this.counters[i]! : 0;
      const y = theirs ? other.counters[j]! : 0;
      actors.push(mine ? a! : b!);
      counters.push(Math.max(x, y));
      if (y > x) isMore = true;
      if (touched !== undefined) {
        const s = x >= y ? (this.#touchedMs?.[i] ?? 0) : 0;
        const t = y >= x ? (other.#touchedMs?.[j] ?? 0) : 0;
        if (t > s) isMore = true;
        touched.push(Math.max(s, t));
      }
      if (mine) i += 1;
      if (theirs) j += 1;
    }
    return isMore ? new VectorClock(actors, counters, touched) : this;
  }

  /** Returns whether this clock is equal to or after `other`. O(n + m), no allocation. */
  descends(other: VectorClock): boolean {
    if (other.actors.length > this.actors.length) return false;
    let i = 0;
    for (let j = 0; j < other.actors.length; j++) {
      const actor = other.actors[j]!;
      while (i < this.actors.length && this.actors[i]! < actor) i += 1;
      if (this.actors[i] !== actor || this.counters[i]! < other.counters[j]!) return false;
      i += 1;
    }
    return true;
  }

  /** Returns this clock's causal order relative to `other`. O(n + m), no allocation. */
  compare(other: VectorClock): CausalOrder {
    if (this === other) return 'equal';
    let less = false;
    let more = false;
    let i = 0;
    let j = 0;
    while (i < this.actors.length || j < other.actors.length) {
      const a = this.actors[i];
      const b = other.actors[j];
      if (b === undefined || (a !== undefined && a < b)) {
        more = true;
        i += 1;
      } else if (a === undefined || b < a) {
        less = true;
        j += 1;
      } else {
        if (this.counters[i]! < other.counters[j]!) less = true;
        else if (this.counters[i]! > other.counters[j]!) more = true;
        i += 1;
        j += 1;
      }
      if (less && more) return 'concurrent';
    }
    return less ? 'before' : more ? 'after' : 'equal';
  }

  equals(other: VectorClock): boolean {
    return this.descends(other) && other.descends(this);
  }

  /**
   * Removes the least recently advanced actors while the limits are exceeded. An ancestor of a pruned clock may appear
   * concurrent with it, which causes a false sibling but no lost write. The order is deterministic (by time, then by
   * actor), so replicas prune alike. O(n log n).
   */
  prune(nowMs: number, limits: PruneLimits = {}): VectorClock {
    const { smallCount = 50, bigCount = 50, youngMs = 20_000, oldMs = 86_400_000 } = limits;
    const touched = (at: number): number => this.#touchedMs?.[at] ?? 0;
    if (this.size <= smallCount) return this;
    // The sort is stable, so actors with equal times stay in name order.
    const oldestFirst = [...this.actors.keys()].sort((a, b) => touched(a) - touched(b));
    const gone = new Set<number>();
    for (const at of oldestFirst) {
      const left = this.size - gone.size;
      const ageMs = nowMs - touched(at);
      if (left <= smallCount || ageMs < youngMs) break;
      if (left <= bigCount && ageMs <= oldMs) break;
      gone.add(at);
    }
    if (gone.size === 0) return this;
    const kept = <T>(items: readonly T[]): T[] => items.filter((_, at) => !gone.has(at));
    return new VectorClock(kept(this.actors), kept(this.counters), this.#touchedMs && kept(this.#touchedMs));
  }

  /** Appends the number of actors, then each actor and its counter. Pruning times are not written. */
  write(writer: ByteWriter): void {
    writer.uint(this.actors.length);
    for (let i = 0; i < this.actors.length; i++) {
      writer.text(this.actors[i]!);
      writer.uint(this.counters[i]!);
    }
  }

  /**
   * Reads a clock written by `write`. Throws `BytesError` if it is truncated, and `InvariantError` if actors are out of
   * order or a counter is 0.
   */
  static read(reader: ByteReader): VectorClock {
    const count = reader.count(2);
    const actors: string[] = [];
    const counters: number[] = [];
    for (let i = 0; i < count; i++) {
      const actor = reader.text();
      const counter = reader.uint();
      assert(i === 0 || actors[i - 1]! < actor, 'the actors of a clock must be in ascending order');
      assert(counter > 0, 'a clock must not hold a counter of 0');
      actors.push(actor);
      counters.push(counter);
    }
    return count === 0 ? VectorClock.empty : new VectorClock(actors, counters, undefined);
  }

  /** Formats the clock for display, such as `{a:1, b:2}`. */
  toString(): string {
    return `{${this.actors.map((actor, at) => `${actor}:${this.counters[at]}`).join(', ')}}`;
  }

  /** Applies `change` to the pruning times. Returns undefined if this clock has none and `atMs` is not given. */
  #timed(
    atMs: number | undefined,
    change: (timesMs: readonly number[]) => readonly number[],
  ): readonly number[] | undefined {
    if (atMs === undefined && this.#touchedMs === undefined) return undefined;
    return change(this.#touchedMs ?? this.actors.map(() => 0));
  }
}

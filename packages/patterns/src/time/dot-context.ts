/**
 * A causal context: the set of dots seen, as a version vector that may have gaps (Almeida, Shoker, Baquero, "Delta
 * State Replicated Data Types", JPDC 2018, section 7.2). Each actor has a sorted list of runs of consecutive counters.
 * A complete history is a single run starting at 1.
 *
 * Gaps are tracked exactly, so a delta that overtakes its predecessors does not hide them. Causal delivery is not
 * required.
 *
 * Immutable. The size grows with the number of gaps, which close when the missing deltas or a full state arrive.
 */
import { assert, type ByteReader, type ByteWriter, textKey, wellFormedKey } from '../base/index.ts';
import type { Dot } from './dot.ts';
import { placeOf, withInserted, withReplaced } from './sorted-names.ts';
import { VectorClock } from './vector-clock.ts';

/** Inclusive ranges as `[first, last, first, last, …]`, ascending and never adjacent. */
type Runs = readonly number[];

const NO_RUNS: Runs = [];
const COUNTER_EXPECTED = 'the counter of a dot must be a safe integer above 0';

export class DotContext {
  // Use `this`: the compiler replaces the class name with an alias that is not yet assigned at this point.
  static readonly empty: DotContext = new this([], []);

  /** The actors, sorted and distinct. */
  readonly actors: readonly string[];
  readonly #runs: readonly Runs[];

  private constructor(actors: readonly string[], runs: readonly Runs[]) {
    this.actors = actors;
    this.#runs = runs;
  }

  /**
   * Creates a context from dots in any order, ignoring duplicates. Like the other constructors, it throws if an actor
   * is not a well-formed string. O(n log n).
   */
  static of(dots: Iterable<Dot>): DotContext {
    const counters = new Map<string, number[]>();
    for (const { actor, counter } of dots) {
      assert(Number.isSafeInteger(counter) && counter > 0, COUNTER_EXPECTED);
      const name = textKey(actor, 'an actor');
      const known = counters.get(name);
      if (known === undefined) counters.set(wellFormedKey(name, 'an actor'), [counter]);
      else known.push(counter);
    }
    if (counters.size === 0) return DotContext.empty;
    const actors = [...counters.keys()].sort();
    return new DotContext(
      actors,
      actors.map((actor) => runsOfSorted(counters.get(actor)!.sort((a, b) => a - b))),
    );
  }

  /** Creates a context with a single dot. O(1). */
  static ofOne(actor: string, counter: number): DotContext {
    assert(Number.isSafeInteger(counter) && counter > 0, COUNTER_EXPECTED);
    return new DotContext([wellFormedKey(actor, 'an actor')], [[counter, counter]]);
  }

  static fromClock(clock: VectorClock): DotContext {
    return clock.size === 0
      ? DotContext.empty
      : new DotContext(
          clock.actors,
          clock.counters.map((counter) => [1, counter]),
        );
  }

  /** Returns the version vector of each actor's contiguous prefix of dots. */
  toClock(): VectorClock {
    return VectorClock.of(this.actors.map((actor, at) => [actor, this.#runs[at]![0] === 1 ? this.#runs[at]![1]! : 0]));
  }

  /** The total number of runs. It equals `actors.length` if there are no gaps. */
  get runCount(): number {
    return this.#runs.reduce((sum, runs) => sum + runs.length / 2, 0);
  }

  has(actor: string, counter: number): boolean {
    return runsHave(this.runsOf(actor), counter);
  }

  /** Returns the actor's highest counter, or 0 if there is none. */
  last(actor: string): number {
    const runs = this.runsOf(actor);
    return runs.length === 0 ? 0 : runs[runs.length - 1]!;
  }

  /**
   * Returns the dot for the actor's next write. Only that actor may call this, and it must add the dot before the next
   * call.
   */
  next(actor: string): Dot {
    return { actor: textKey(actor, 'an actor'), counter: this.last(actor) + 1 };
  }

  /** Returns a context that also has this dot, or `this` if it already does. O(actors). */
  add(actor: string, counter: number): DotContext {
    assert(Number.isSafeInteger(counter) && counter > 0, COUNTER_EXPECTED);
    return this.#mergeOne(wellFormedKey(actor, 'an actor'), [counter, counter]);
  }

  /** Returns the union, or `this` if `other` adds nothing. O(runs). */
  merge(other: DotContext): DotContext {
    if (other === this || other.actors.length === 0) return this;
    if (this.actors.length === 0) return other;
    if (other.actors.length === 1) return this.#mergeOne(other.actors[0]!, other.#runs[0]!);
    const actors: string[] = [];
    const runs: Runs[] = [];
    let i = 0;
    let j = 0;
    let changed = false;
    while (i < this.actors.length || j < other.actors.length) {
      const a = this.actors[i];
      const b = other.actors[j];
      const mine = b === undefined || (a !== undefined && a <= b);
      const theirs = a === undefined || (b !== undefined && b <= a);
      const before = mine ? this.#runs[i]! : NO_RUNS;
      const after = theirs ? runsMerge(before, other.#runs[j]!) : before;
      changed ||= after !== before;
      actors.push(mine ? a! : b!);
      runs.push(after);
      if (mine) i += 1;
      if (theirs) j += 1;
    }
    return changed ? new DotContext(actors, runs) : this;
  }

  /** Returns the context without these actors' dots, for callers that track them separately. O(actors). */
  without(actors: readonly string[]): DotContext {
    const isKept = (_: unknown, at: number): boolean => !actors.includes(this.actors[at]!);
    return new DotContext(this.actors.filter(isKept), this.#runs.filter(isKept));
  }

  /** Whether every dot of `other` is in this one. */
  includes(other: DotContext): boolean {
    return this.merge(other) === this;
  }

  equals(other: DotContext): boolean {
    return this.includes(other) && other.includes(this);
  }

  /** Returns an actor's runs as `[first, last, …]`. Empty if none of its dots were seen. */
  runsOf(actor: string): readonly number[] {
    const at = placeOf(this.actors, textKey(actor, 'an actor'));
    return at < 0 ? NO_RUNS : this.#runs[at]!;
  }

  /**
   * Appends the encoding: for each actor, its name (by `writeActor`), its number of runs, and each run's gap and
   * length.
   */
  write(writer: ByteWriter, writeActor: (actor: string) => void = (actor) => writer.text(actor)): void {
    writer.uint(this.actors.length);
    for (let i = 0; i < this.actors.length; i++) {
      const runs = this.#runs[i]!;
      writeActor(this.actors[i]!);
      writer.uint(runs.length / 2);
      let previous = 0;
      for (let r = 0; r < runs.length; r += 2) {
        writer.uint(runs[r]! - previous - 1);
        writer.uint(runs[r + 1]! - runs[r]!);
        previous = runs[r + 1]!;
      }
    }
  }

  /**
   * Reads a context written by `write`. Throws `BytesError` or `InvariantError` if it is malformed or not canonical.
   */
  static read(reader: ByteReader, readActor: () => string = () => reader.text()): DotContext {
    // An actor takes at least 4 bytes: an empty name, a run count and one run.
    const count = reader.count(4);
    const actors: string[] = [];
    const all: Runs[] = [];
    for (let i = 0; i < count; i++) {
      const actor = readActor();
      assert(i === 0 || actors[i - 1]! < actor, 'the actors of a context must be in ascending order');
      const runs: number[] = [];
      const runCount = reader.count(2);
      assert(runCount > 0, 'an actor of a context must have a run');
      for (let r = 0, previous = 0; r < runCount; r++) {
        const gap = reader.uint();
        assert(r === 0 || gap > 0, 'the runs of a context must have a gap between them');
        const first = previous + gap + 1;
        previous = first + reader.uint();
        assert(Number.isSafeInteger(previous), 'the counter of a dot must be a safe integer');
        runs.push(first, previous);
      }
      actors.push(actor);
      all.push(runs);
    }
    return count === 0 ? DotContext.empty : new DotContext(actors, all);
  }

  toString(): string {
    const shown = this.actors.map((actor, at) => {
      const runs = this.#runs[at]!;
      const parts: string[] = [];
      for (let r = 0; r < runs.length; r += 2)
        parts.push(runs[r] === runs[r + 1] ? `${runs[r]}` : `${runs[r]}-${runs[r + 1]}`);
      return `${actor}:${parts.join('+')}`;
    });
    return `{${shown.join(', ')}}`;
  }

  #mergeOne(actor: string, theirs: Runs): DotContext {
    const at = placeOf(this.actors, actor);
    if (at < 0) return new DotContext(withInserted(this.actors, ~at, actor), withInserted(this.#runs, ~at, theirs));
    const before = this.#runs[at]!;
    const after = runsMerge(before, theirs);
    return after === before ? this : new DotContext(this.actors, withReplaced(this.#runs, at, after));
  }
}

function runsOfSorted(counters: readonly number[]): Runs {
  const runs: number[] = [];
  for (const counter of counters) append(runs, counter, counter);
  return runs;
}

/** Appends a run that starts no earlier than the last one, merging the two if they overlap or are adjacent. */
function append(runs: number[], first: number, last: number): void {
  const end = runs.length - 1;
  if (runs.length === 0 || first > runs[end]! + 1) runs.push(first, last);
  else runs[end] = Math.max(runs[end]!, last);
}

function runsHave(runs: Runs, counter: number): boolean {
  // Use binary search, because clearing a large set can produce one run per element, and each element is looked up.
  for (let low = 0, high = runs.length / 2; low < high;) {
    const middle = (low + high) >> 1;
    if (counter < runs[2 * middle]!) high = middle;
    else if (counter <= runs[2 * middle + 1]!) return true;
    else low = middle + 1;
  }
  return false;
}

/** Returns the union in one pass, or `a` itself if `b` adds nothing. */
function runsMerge(a: Runs, b: Runs): Runs {
  if (a === b) return a;
  const end = a.length - 1;
  // Fast paths for the most common cases: `b` directly follows the last run of `a`, or lies within it.
  if (b.length === 2 && b[0] === a[end]! + 1) return withReplaced(a, end, b[1]!);
  if (b[0]! >= a[end - 1]! && b[b.length - 1]! <= a[end]!) return a;
  const merged: number[] = [];
  for (let i = 0, j = 0; i < a.length || j < b.length;) {
    if (j >= b.length || (i < a.length && a[i]! <= b[j]!)) {
      append(merged, a[i]!, a[i + 1]!);
      i += 2;
    } else {
      append(merged, b[j]!, b[j + 1]!);
      j += 2;
    }
  }
  // The union ends no earlier than `a`, so it equals `a` if all its entries match.
  for (let at = 0; at < merged.length; at++) if (merged[at] !== a[at]) return merged;
  return a;
}

/**
 * Counters over the last `windowMs`, kept in buckets aligned to multiples of the bucket length. A count expires between
 * `windowMs - bucketMs` and `windowMs` after it was added. Stores one number per bucket and counter. O(1) unless time
 * skips many buckets.
 */
import { assert } from '../base/index.ts';
import { expectAbove, expectTime } from '../base/numbers.ts';

export class SlidingWindow {
  readonly #bucketMs: number;
  readonly #buckets: number;
  readonly #kinds: number;
  readonly #counts: Float64Array;
  readonly #totals: Float64Array;
  #slot = Number.NEGATIVE_INFINITY;

  /** `kinds` is the number of counters, indexed from 0. */
  constructor(windowMs: number, buckets: number, kinds: number) {
    expectAbove('windowMs', windowMs, 0);
    assert(Number.isInteger(buckets) && buckets > 0, `buckets must be a positive integer, not ${buckets}`);
    this.#bucketMs = windowMs / buckets;
    this.#buckets = buckets;
    this.#kinds = kinds;
    this.#counts = new Float64Array(buckets * kinds);
    this.#totals = new Float64Array(kinds);
  }

  /**
   * Expires old buckets. An earlier `now` is ignored, unless it is a whole window earlier: then the clock was reset and
   * the counts are cleared.
   */
  advance(now: number): void {
    const slot = Math.floor(now / this.#bucketMs);
    if (slot <= this.#slot && this.#slot - slot < this.#buckets) return;
    expectTime(now);
    if (Math.abs(slot - this.#slot) >= this.#buckets) this.clear();
    else for (let old = this.#slot + 1; old <= slot; old++) this.#drop(old);
    this.#slot = slot;
  }

  /** O(1). Call `advance` first. */
  add(kind: number, amount = 1): void {
    const at = this.#index(this.#slot) + kind;
    this.#counts[at] = this.#counts[at]! + amount;
    this.#totals[kind] = this.#totals[kind]! + amount;
  }

  /** The counter's total as of the last `advance`. */
  total(kind: number): number {
    return this.#totals[kind]!;
  }

  clear(): void {
    this.#counts.fill(0);
    this.#totals.fill(0);
  }

  #drop(slot: number): void {
    const at = this.#index(slot);
    for (let kind = 0; kind < this.#kinds; kind++) {
      this.#totals[kind] = this.#totals[kind]! - this.#counts[at + kind]!;
      this.#counts[at + kind] = 0;
    }
  }

  #index(slot: number): number {
    const turn = slot % this.#buckets;
    return (turn < 0 ? turn + this.#buckets : turn) * this.#kinds;
  }
}

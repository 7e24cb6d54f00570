/**
 * Detects hot partitions, finds the cause, and recommends a remedy. It tracks an exponentially decaying operation rate
 * per partition, and the most frequent keys of the last one to two windows by Space-Saving (see `sketches`). Memory use
 * is independent of the number of keys.
 *
 *     one key, mostly read       cache it near the readers, and coalesce concurrent reads
 *     one key, mostly written    salt it (see `salting.ts`), if its value can be merged
 *     many keys                  split the partition (see `range-advice.ts`), or move it to a dedicated node
 *
 * Based on DynamoDB's adaptive capacity (isolation of hot items, split for heat). Fan et al., "Small Cache, Big
 * Effect", SoCC 2011, shows that caching about n · log n keys balances n nodes.
 *
 * The time is an argument. A detector can observe one node's traffic or aggregate reports from many.
 */

import { type Instant, textKey } from '../base/index.ts';
import { expectTime } from '../base/numbers.ts';
import { SpaceSaving } from '../sketches/space-saving.ts';

export interface HotPartitionsOptions {
  readonly partitions: number;
  readonly partitionOf: (key: string) => number;
  /** The half-life of an operation's contribution to the rates. Default 10,000. */
  readonly halfLifeMs?: number;
  /** The window for counting keys. Reports cover one to two windows. Default 60,000. */
  readonly windowMs?: number;
  /**
   * Space-Saving counters, for reads and for writes each. Any key with more than 1/counters of the operations is
   * tracked. Default 512.
   */
  readonly counters?: number;
  /** A partition is hot above this multiple of the mean rate. Default 2. */
  readonly hotFactor?: number;
  /** Minimum rate of a hot partition, in operations per second. Default 100. */
  readonly hotFromPerSecond?: number;
  /** A key is considered the cause if it has at least this fraction of its partition's operations. Default 0.3. */
  readonly keyShare?: number;
}

export type HotAdvice =
  | { readonly kind: 'cache'; readonly partition: number; readonly key: string; readonly perSecond: number }
  | {
      readonly kind: 'salt';
      readonly partition: number;
      readonly key: string;
      readonly perSecond: number;
      /** The number of sub-keys needed to keep each one at or below the mean partition rate. */
      readonly ways: number;
    }
  | { readonly kind: 'split'; readonly partition: number; readonly perSecond: number };

/** A key's mean rates over the last one to two windows. */
export interface KeyRates {
  readonly key: string;
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
}

const SALT_WAYS_ADVISED_MAX = 64;

/** The minimum elapsed time assumed, in half-lives, so that early rates are underestimated rather than erratic. */
const SETTLING_HALF_LIVES = 0.125;

/** The operation counts per partition and the most frequent keys since `startedAt`. */
class Window {
  readonly startedAt: Instant;
  readonly reads: SpaceSaving<string>;
  readonly writes: SpaceSaving<string>;
  readonly byPartition: Float64Array;

  constructor(startedAt: Instant, partitions: number, counters: number) {
    this.startedAt = startedAt;
    this.byPartition = new Float64Array(partitions);
    this.reads = new SpaceSaving<string>(counters);
    this.writes = new SpaceSaving<string>(counters);
  }
}

export class HotPartitions {
  readonly #options: Required<HotPartitionsOptions>;
  /** Decayed operation counts as of `#asOf`. Each operation contributes 2^(−age / halfLifeMs). */
  readonly #weights: Float64Array;
  readonly #asOf: Float64Array;
  readonly #startedAt: Instant;
  #current: Window;
  #previous: Window | undefined;

  /** @throws `RangeError` if an option is not greater than 0, or if `partitions` or `counters` is not an integer. */
  constructor(options: HotPartitionsOptions, now: Instant) {
    expectTime(now);
    this.#options = {
      halfLifeMs: 10_000,
      windowMs: 60_000,
      counters: 512,
      hotFactor: 2,
      hotFromPerSecond: 100,
      keyShare: 0.3,
      ...options,
    };
    const { partitions, partitionOf: _, ...limits } = this.#options;
    if (!Number.isInteger(partitions) || partitions < 1)
      throw new RangeError(`partitions must be a positive integer, got ${partitions}`);
    for (const [name, value] of Object.entries(limits))
      if (!(value > 0)) throw new RangeError(`${name} must be greater than 0, got ${value}`);
    this.#weights = new Float64Array(partitions);
    this.#asOf = new Float64Array(partitions).fill(now);
    this.#startedAt = now;
    this.#current = new Window(now, this.#options.partitions, this.#options.counters);
  }

  /** Records `count` operations on a key. Throws `RangeError` for an invalid count or partition. O(log counters). */
  record(kind: 'read' | 'write', key: string, now: Instant, count: number = 1): void {
    expectTime(now);
    const text = textKey(key);
    const partition = this.#options.partitionOf(text);
    if (!(count > 0 && count < Number.POSITIVE_INFINITY))
      throw new RangeError(`count must be greater than 0, got ${count}`);
    if (!(partition in this.#weights))
      throw new RangeError(
        `partitionOf must give a number from 0 to ${this.#weights.length - 1}, got ${partition} for ${JSON.stringify(key)}`,
      );
    this.#decay(partition, now);
    this.#weights[partition]! += count;
    this.#rotateWindow(now);
    this.#current.byPartition[partition]! += count;
    (kind === 'read' ? this.#current.reads : this.#current.writes).add(text, count);
  }

  /** Operations per second on a partition, as an exponentially weighted mean. */
  ratePerSecond(partition: number, now: Instant): number {
    expectTime(now);
    this.#decay(partition, now);
    const { halfLifeMs } = this.#options;
    // Correct for the detector's short history, which would otherwise make early rates too low.
    const halfLives = Math.max(SETTLING_HALF_LIVES, (now - this.#startedAt) / halfLifeMs);
    return (this.#weights[partition]! * Math.LN2 * 1000) / halfLifeMs / (1 - 2 ** -halfLives);
  }

  /**
   * Returns recommendations, ordered by hottest partition and then by hottest key. Empty if no partition is hot.
   * O(partitions + counters · log counters).
   */
  advise(now: Instant): HotAdvice[] {
    expectTime(now);
    this.#rotateWindow(now);
    const { partitions, hotFactor, hotFromPerSecond } = this.#options;
    const rates = Array.from({ length: partitions }, (_, partition) => this.ratePerSecond(partition, now));
    const mean = rates.reduce((sum, rate) => sum + rate, 0) / partitions;
    const threshold = Math.max(hotFromPerSecond, hotFactor * mean);
    const hot = rates.flatMap((rate, partition) =>
      rate > threshold || (partitions === 1 && rate > hotFromPerSecond) ? [partition] : [],
    );
    if (hot.length === 0) return [];
    const keys = this.#frequentKeys();
    return hot
      .sort((a, b) => rates[b]! - rates[a]!)
      .flatMap((partition) => this.#adviseOne(partition, rates[partition]!, mean, keys));
  }

  /**
   * Returns the overall rate and the `length` most frequent keys with lower bounds of their rates, averaged over the
   * last one to two windows. O(counters · log counters).
   */
  frequent(now: Instant, length: number): { readonly perSecond: number; readonly keys: readonly KeyRates[] } {
    expectTime(now);
    this.#rotateWindow(now);
    const settlingMs = SETTLING_HALF_LIVES * this.#options.halfLifeMs;
    const seconds = Math.max(settlingMs, now - (this.#previous ?? this.#current).startedAt) / 1000;
    const { reads, writes } = this.#bothWindows();
    const keys = this.#frequentKeys().slice(0, length);
    return {
      perSecond: (reads.total + writes.total) / seconds,
      keys: keys.map(({ key, reads, writes }) => {
        return { key, readsPerSecond: reads / seconds, writesPerSecond: writes / seconds };
      }),
    };
  }

  #adviseOne(partition: number, rate: number, mean: number, keys: readonly FrequentKey[]): HotAdvice[] {
    const { partitionOf, keyShare } = this.#options;
    const counted = this.#current.byPartition[partition]! + (this.#previous?.byPartition[partition] ?? 0);
    const reasons = keys.filter(
      ({ key, reads, writes }) => reads + writes >= keyShare * counted && partitionOf(key) === partition,
    );
    if (reasons.length === 0) return [{ kind: 'split', partition, perSecond: rate }];
    return reasons.map(({ key, reads, writes }) => {
      const perSecond = (rate * (reads + writes)) / counted;
      if (writes <= reads) return { kind: 'cache', partition, key, perSecond };
      const ways = Math.ceil((rate * writes) / counted / mean);
      return { kind: 'salt', partition, key, perSecond, ways: Math.min(SALT_WAYS_ADVISED_MAX, Math.max(2, ways)) };
    });
  }

  /** Returns the tracked keys in descending order of their guaranteed count (count minus error). */
  #frequentKeys(): FrequentKey[] {
    const { reads, writes } = this.#bothWindows();
    const counts = new Map<string, { reads: number; writes: number }>();
    for (const { key, count, error } of reads.top()) counts.set(key, { reads: count - error, writes: 0 });
    for (const { key, count, error } of writes.top())
      counts.set(key, { reads: counts.get(key)?.reads ?? 0, writes: count - error });
    return [...counts]
      .map(([key, of]): FrequentKey => ({ key, ...of }))
      .sort((a, b) => b.reads + b.writes - a.reads - a.writes);
  }

  #bothWindows(): Pick<Window, 'reads' | 'writes'> {
    if (this.#previous === undefined) return this.#current;
    const { reads, writes } = this.#previous;
    return { reads: this.#current.reads.merged(reads), writes: this.#current.writes.merged(writes) };
  }

  #rotateWindow(now: Instant): void {
    const age = now - this.#current.startedAt;
    if (age < this.#options.windowMs) return;
    // If a whole window has passed without activity, the current one is too old to keep.
    this.#previous = age < 2 * this.#options.windowMs ? this.#current : undefined;
    this.#current = new Window(now, this.#options.partitions, this.#options.counters);
  }

  #decay(partition: number, now: Instant): void {
    const age = now - this.#asOf[partition]!;
    if (age <= 0) return;
    this.#weights[partition]! *= 2 ** (-age / this.#options.halfLifeMs);
    this.#asOf[partition] = now;
  }
}

interface FrequentKey {
  readonly key: string;
  readonly reads: number;
  readonly writes: number;
}

import type { StatsDurations } from './types.ts';

/** The middle of a bucket is then within 10% of all its durations. Bucket 0 has those below a millisecond. */
const BUCKETS_PER_DOUBLING = 4;
/** About two years. */
const BUCKET_MAX = 144;

/** The sum, the shortest and the longest duration, the first bucket in use, and the counts from that bucket on. */
export type StoredHistogram = readonly [
  sumMs: number,
  minMs: number,
  maxMs: number,
  first: number,
  ...counts: number[],
];

const bucketOf = (ms: number): number =>
  ms < 1 ? 0 : Math.min(BUCKET_MAX, 1 + Math.floor(BUCKETS_PER_DOUBLING * Math.log2(ms)));

const rounded = (ms: number): number => (ms < 100 ? Math.round(ms * 100) / 100 : Math.round(ms));

/** Counts durations in buckets that grow exponentially. Histograms can be added up, unlike percentiles. */
export class Histogram {
  readonly #counts: number[] = [];
  #count = 0;
  #sumMs = 0;
  #minMs = Number.POSITIVE_INFINITY;
  #maxMs = 0;

  add(durationMs: number): void {
    // Clocks of different machines can disagree.
    const ms = Math.max(0, durationMs);
    this.#addTo(bucketOf(ms), 1);
    this.#sumMs += ms;
    if (ms < this.#minMs) this.#minMs = ms;
    if (ms > this.#maxMs) this.#maxMs = ms;
  }

  merge(stored: StoredHistogram | null): void {
    if (stored === null) return;
    for (let at = 4; at < stored.length; at++) this.#addTo(stored[3] + at - 4, stored[at]!);
    this.#sumMs += stored[0];
    this.#minMs = Math.min(this.#minMs, stored[1]);
    this.#maxMs = Math.max(this.#maxMs, stored[2]);
  }

  /** Null if it is empty. */
  get stored(): StoredHistogram | null {
    const first = this.#counts.findIndex((count) => count > 0);
    if (first < 0) return null;
    return [rounded(this.#sumMs), rounded(this.#minMs), rounded(this.#maxMs), first, ...this.#counts.slice(first)];
  }

  get summary(): StatsDurations | undefined {
    const count = this.#count;
    if (count === 0) return undefined;
    const [p50Ms, p95Ms, p99Ms] = [this.#percentile(0.5), this.#percentile(0.95), this.#percentile(0.99)];
    return { count, meanMs: rounded(this.#sumMs / count), p50Ms, p95Ms, p99Ms, maxMs: rounded(this.#maxMs) };
  }

  #addTo(bucket: number, count: number): void {
    while (this.#counts.length <= bucket) this.#counts.push(0);
    this.#counts[bucket]! += count;
    this.#count += count;
  }

  #percentile(fraction: number): number {
    let bucket = 0;
    for (let seen = this.#counts[0]!; seen < fraction * this.#count; seen += this.#counts[bucket]!) bucket++;
    const middleMs = bucket === 0 ? 0.5 : 2 ** ((bucket - 0.5) / BUCKETS_PER_DOUBLING);
    return rounded(Math.min(this.#maxMs, Math.max(this.#minMs, middleMs)));
  }
}

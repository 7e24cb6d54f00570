/** Buckets per power of two. A reported value is less than 1% above the recorded one. */
const STEPS = 128;
const STEP_BITS = 7;
const POWERS = 32;

export interface LatencySummary {
  readonly count: number;
  readonly p50Ms: number;
  readonly p90Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
}

/**
 * A latency histogram with constant memory and constant relative error, like Gil Tene's HdrHistogram. Durations are
 * counted in microseconds and capped at 4,294 seconds.
 */
export class Latencies {
  readonly #counts = new Float64Array(STEPS * (POWERS - STEP_BITS + 1));
  #count = 0;
  #maxMs = 0;

  note(ms: number): void {
    const micros = Math.min(2 ** POWERS - 1, Math.max(0, Math.round(ms * 1000)));
    this.#counts[bucketOf(micros)]! += 1;
    this.#count += 1;
    this.#maxMs = Math.max(this.#maxMs, ms);
  }

  /** Returns the quantile for `share` (0 to 1) in milliseconds, or 0 if nothing was recorded. */
  quantileMs(share: number): number {
    const rank = Math.max(1, Math.ceil(share * this.#count));
    let below = 0;
    for (let bucket = 0; bucket < this.#counts.length; bucket++) {
      below += this.#counts[bucket]!;
      if (below >= rank) return Math.min(this.#maxMs, upperMicros(bucket) / 1000);
    }
    return 0;
  }

  get summary(): LatencySummary {
    const at = (share: number): number => round(this.quantileMs(share));
    return { count: this.#count, p50Ms: at(0.5), p90Ms: at(0.9), p99Ms: at(0.99), maxMs: round(this.#maxMs) };
  }
}

/** Values up to 255 µs each have their own bucket. Above that there are `STEPS` buckets per power of two. */
function bucketOf(micros: number): number {
  const shift = Math.max(0, 31 - Math.clz32(micros) - STEP_BITS);
  return shift * STEPS + (micros >>> shift);
}

/** Returns the largest value that falls into a bucket. */
function upperMicros(bucket: number): number {
  const shift = Math.max(0, Math.floor(bucket / STEPS) - 1);
  return (bucket - shift * STEPS + 1) * 2 ** shift - 1;
}

const round = (ms: number): number => Math.round(ms * 1000) / 1000;

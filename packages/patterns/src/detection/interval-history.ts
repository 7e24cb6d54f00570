/**
 * The sampling window of the φ accrual detector: the mean and standard deviation of the most recent heartbeat intervals
 * (Hayashibara et al., SRDS 2004, section 4.2).
 *
 * The sums are updated incrementally, and recomputed each time the window wraps so that rounding errors do not
 * accumulate. O(1) amortised per interval, and 8 bytes per sample.
 */
import { assert } from '../base/index.ts';

export class IntervalHistory {
  readonly #samples: Float64Array;
  #next = 0;
  #size = 0;
  #sum = 0;
  #squares = 0;

  constructor(maxSamples: number) {
    assert(
      Number.isInteger(maxSamples) && maxSamples >= 1,
      `maxSamples must be an integer of 1 or more, not ${maxSamples}`,
    );
    this.#samples = new Float64Array(maxSamples);
  }

  get size(): number {
    return this.#size;
  }

  /** The mean interval, or 0 if there are no samples. */
  get meanMs(): number {
    return this.#size === 0 ? 0 : this.#sum / this.#size;
  }

  /** The population variance, in square milliseconds. Never negative. */
  get variance(): number {
    const mean = this.meanMs;
    return this.#size === 0 ? 0 : Math.max(0, this.#squares / this.#size - mean * mean);
  }

  get deviationMs(): number {
    return Math.sqrt(this.variance);
  }

  /** Removes all samples. O(1). */
  clear(): void {
    this.#next = 0;
    this.#size = 0;
    this.#sum = 0;
    this.#squares = 0;
  }

  add(intervalMs: number): void {
    assert(intervalMs >= 0 && Number.isFinite(intervalMs), 'intervalMs must be finite and not negative');
    const samples = this.#samples;
    const isFull = this.#size === samples.length;
    const old = isFull ? samples[this.#next]! : 0;
    if (!isFull) this.#size += 1;
    samples[this.#next] = intervalMs;
    this.#sum += intervalMs - old;
    this.#squares += intervalMs * intervalMs - old * old;
    this.#next += 1;
    if (this.#next === samples.length) this.#resum();
  }

  #resum(): void {
    this.#next = 0;
    let sum = 0;
    let squares = 0;
    for (const sample of this.#samples) {
      sum += sample;
      squares += sample * sample;
    }
    this.#sum = sum;
    this.#squares = squares;
  }
}

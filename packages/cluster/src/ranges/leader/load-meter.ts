import type { Clock } from '@quorate/env';
import type { Instant } from '@quorate/patterns/base';

const SAMPLES = 64;
/** A prime, so that a workload with a short cycle is not sampled at the same step each time. */
const SAMPLE_EVERY = 7;
/** The time constant of the average. A burst much shorter than this does not split a range. */
const SMOOTHING_MS = 5000;

/** Measures a range's rate of operations, and samples their keys. */
export class LoadMeter {
  readonly #clock: Clock;
  readonly #samples: string[] = [];
  #total = 0;
  #counted = 0;
  #countedAt: Instant;
  #perSecond = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#countedAt = clock.monotonic();
  }

  count(key: string): void {
    if (this.#total++ % SAMPLE_EVERY === 0) this.#samples[Math.floor(this.#total / SAMPLE_EVERY) % SAMPLES] = key;
  }

  /** Returns an exponential moving average. */
  perSecond(): number {
    const now = this.#clock.monotonic();
    const elapsedMs = now - this.#countedAt;
    if (elapsedMs > 0) {
      const recent = (1000 * (this.#total - this.#counted)) / elapsedMs;
      this.#perSecond += (recent - this.#perSecond) * (1 - Math.exp(-elapsedMs / SMOOTHING_MS));
      this.#counted = this.#total;
      this.#countedAt = now;
    }
    return Math.round(this.#perSecond);
  }

  sortedSamples(): readonly string[] {
    return [...this.#samples].sort();
  }
}

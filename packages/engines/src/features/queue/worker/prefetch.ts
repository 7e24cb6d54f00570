import type { MemoryAccount, MemoryBudget } from '@quorate/patterns/resilience';

/** Jobs are claimed ahead only if they are expected to start within this time. */
const HORIZON_MS = 50;
/** The most jobs to prefetch. This many jobs plus the worker's running jobs usually fit into one request. */
const JOBS_MAX = 900;
/** The approximate limit on the total length of the prefetched jobs' payloads, in characters. */
const LENGTH_MAX = 8 * 2 ** 20;
/** The estimated memory of a job without its payload. The payload is counted separately, at two bytes per character. */
const JOB_BYTES = 1000;
/** The weight of the latest job in the moving averages of job duration and payload length. */
const WEIGHT = 0.1;

/**
 * Decides how many jobs a worker claims beyond its free slots. Fast handlers get large batches. Slow ones get none, so
 * that their jobs stay available to other workers.
 */
export class Prefetch {
  #durationMs = 0;
  #length = 0;
  /**
   * The number of jobs that have finished since the last reset. It caps the prefetch size, so that a few fast jobs do
   * not lead to a large claim.
   */
  #evidence = 0;
  readonly #memory: MemoryAccount;

  constructor(budget: MemoryBudget) {
    this.#memory = budget.open(this);
  }

  finished(durationMs: number, payloadLength: number): void {
    const weight = Math.max(WEIGHT, 1 / ++this.#evidence);
    this.#durationMs += weight * (durationMs - this.#durationMs);
    this.#length += weight * (payloadLength - this.#length);
  }

  /**
   * Sets the prefetch size to 0, from which it grows again as jobs finish. Called when prefetched jobs had to be
   * released.
   */
  reset(): void {
    this.#evidence = 0;
    this.#memory.reserve(0);
  }

  size(concurrentMax: number): number {
    if (this.#evidence === 0 || this.#durationMs > HORIZON_MS) return this.#memory.reserve(0);
    const byTime = (concurrentMax * HORIZON_MS) / this.#durationMs;
    const wanted = Math.min(JOBS_MAX, this.#evidence, byTime, LENGTH_MAX / this.#length);
    const wantedBytes = wanted * (JOB_BYTES + 2 * this.#length);
    return Math.floor(wanted * (this.#memory.reserve(wantedBytes) / wantedBytes));
  }
}

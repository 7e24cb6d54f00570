/**
 * Decides how long a worker puts off the runs whose version it lacks. During a deployment another worker has that
 * version, so a run's delay starts short. It grows while the run keeps coming back, because then no worker may have it.
 */

const DELAY_MIN_MS = 250;
const DELAY_MAX_MS = 30_000;
/** The delay is this fraction of the time for which the run has kept coming back. */
const DELAY_FRACTION = 0.1;
/** A run that has stayed away for this long has found another worker. */
const FORGET_MS = 2 * DELAY_MAX_MS;
/** Further runs get the longest delay, which bounds both the memory and the load on the backend. */
const RUNS_MAX = 1000;

export class ForeignRuns {
  /** By id, in the order of `lastAt`. */
  readonly #runs = new Map<string, { readonly firstAt: number; readonly lastAt: number }>();

  /** @param now The time on the monotonic clock. */
  delayMs(id: string, now: number): number {
    for (const [other, { lastAt }] of this.#runs) {
      if (now - lastAt < FORGET_MS) break;
      this.#runs.delete(other);
    }
    const firstAt = this.#runs.get(id)?.firstAt ?? now;
    this.#runs.delete(id);
    if (this.#runs.size >= RUNS_MAX) return DELAY_MAX_MS;
    this.#runs.set(id, { firstAt, lastAt: now });
    return Math.min(DELAY_MAX_MS, Math.max(DELAY_MIN_MS, (now - firstAt) * DELAY_FRACTION));
  }
}

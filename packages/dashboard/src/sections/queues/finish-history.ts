/**
 * The rate at which jobs finish, and how long they had waited, estimated from samples of the latest finished jobs.
 *
 * Workers keep no statistics, and a busy queue finishes more jobs than a dashboard should read. A sample therefore
 * covers an interval of time, and the rate of a step is its jobs divided by the part of it that samples have covered.
 */
export const STEP_MS = 15_000;
export const STEPS = 60;
const WAITS_PER_STEP_MAX = 500;

export interface Finish {
  readonly atMs: number;
  /** The time from adding the job to starting it. Undefined after a retry, which would distort it. */
  readonly waitMs: number | undefined;
}

interface Step {
  jobs: number;
  coveredMs: number;
  /** The latest waits, as a ring. */
  readonly waitsMs: number[];
}

/** The start of the first step of the chart that ends at `nowMs`. */
export const windowStartMs = (nowMs: number): number => (Math.floor(nowMs / STEP_MS) - STEPS + 1) * STEP_MS;

export class FinishHistory {
  /** By start time. */
  readonly #steps = new Map<number, Step>();
  #coveredUntilMs = 0;

  /** The time from which a sample taken at `nowMs` adds anything. */
  wantedFromMs(nowMs: number): number {
    return Math.max(this.#coveredUntilMs, windowStartMs(nowMs));
  }

  /** Adds a sample that contains every job that finished from `fromMs` until before `nowMs`, and possibly others. */
  add(finishes: readonly Finish[], fromMs: number, nowMs: number): void {
    const startMs = Math.max(fromMs, this.wantedFromMs(nowMs));
    if (startMs >= nowMs) return;
    this.#coveredUntilMs = nowMs;
    for (const at of this.#steps.keys()) if (at < windowStartMs(nowMs)) this.#steps.delete(at);
    for (let at = startMs - (startMs % STEP_MS); at < nowMs; at += STEP_MS) {
      const step = this.#steps.get(at) ?? { jobs: 0, coveredMs: 0, waitsMs: [] };
      step.coveredMs += Math.min(nowMs, at + STEP_MS) - Math.max(startMs, at);
      this.#steps.set(at, step);
    }
    for (const { atMs, waitMs } of finishes) {
      if (atMs < startMs || atMs >= nowMs) continue;
      const step = this.#steps.get(atMs - (atMs % STEP_MS))!;
      if (waitMs !== undefined) step.waitsMs[step.jobs % WAITS_PER_STEP_MAX] = waitMs;
      step.jobs++;
    }
  }

  /** Jobs per minute in each step. */
  rates(nowMs: number): (number | null)[] {
    return this.#map(nowMs, ({ jobs, coveredMs }, startMs) => {
      // One job in the first moments of a step is not a burst, so the rest of the current step counts as idle.
      const elapsedMs = Math.max(coveredMs, Math.min(STEP_MS, this.#coveredUntilMs - startMs));
      return ((jobs / coveredMs) * elapsedMs * 60_000) / STEP_MS;
    });
  }

  /** A quantile, from 0 to 1, of the waits in each step. */
  waitsMs(nowMs: number, quantile: number): (number | null)[] {
    return this.#map(nowMs, ({ waitsMs }) => {
      const sorted = Object.values(waitsMs).sort((a, b) => a - b);
      return sorted[Math.max(0, Math.ceil(quantile * sorted.length) - 1)] ?? null;
    });
  }

  #map(nowMs: number, pointOf: (step: Step, startMs: number) => number | null): (number | null)[] {
    return Array.from({ length: STEPS }, (_, position) => {
      const startMs = windowStartMs(nowMs) + position * STEP_MS;
      const step = this.#steps.get(startMs);
      return step === undefined ? null : pointOf(step, startMs);
    });
  }
}

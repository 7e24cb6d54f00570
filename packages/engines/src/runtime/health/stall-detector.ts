/** Longer than it takes until a whole engine counts as unavailable. */
export const STALL_MS = 20_000;
/** Silence counts in steps of at most that: a process that stood still has not listened. */
export const SILENCE_STEP_MS = 6000;
/** Questions further apart than that say nothing of the time between them. */
export const GAP_MS = 15_000;

/** Finds methods of ports that are asked again and again in vain, whatever the others do: one table may be locked, or only against writes. */
export class Stalls {
  readonly #methods = new Map<PropertyKey, { lastedMs: number; last: number; isTold: boolean; why?: string }>();

  /** Whether that has lasted. */
  asks(method: PropertyKey, now: number): boolean {
    const stall = this.#methods.get(method);
    if (stall === undefined || now - stall.last > GAP_MS) {
      this.#methods.set(method, { lastedMs: 0, last: now, isTold: false });
      return false;
    }
    stall.lastedMs += Math.min(now - stall.last, SILENCE_STEP_MS);
    stall.last = now;
    return stall.lastedMs >= STALL_MS;
  }

  failed(method: PropertyKey, why: string): void {
    const stall = this.#methods.get(method);
    if (stall !== undefined) stall.why = why;
  }

  whyOf(method: PropertyKey): string | undefined {
    return this.#methods.get(method)?.why;
  }

  answered(method: PropertyKey): void {
    this.#methods.delete(method);
  }

  /** A warning stands for all that wait now. False when an earlier one stands for one of them. */
  noteWarning(now: number): boolean {
    const stalls = [...this.#methods.values()].filter(({ last }) => now - last <= GAP_MS);
    const isNews = stalls.every(({ isTold }) => !isTold);
    for (const stall of stalls) stall.isTold = true;
    return isNews;
  }
}

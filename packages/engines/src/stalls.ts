/** Longer than it takes until a whole engine counts as unavailable. */
export const STALL_MS = 20_000;
/** A process that stood still has not listened. */
const STEP_MAX_MS = 6000;
/** Questions further apart than that say nothing of the time between them. */
const GAP_MS = 15_000;

/** Finds ports that are asked again and again in vain, whatever the others do: one table may be locked. */
export class Stalls {
  readonly #ports = new Map<PropertyKey, { lastedMs: number; last: number }>();

  /** True once, when that has lasted. */
  asks(port: PropertyKey, now: number): boolean {
    const stall = this.#ports.get(port) ?? { lastedMs: 0, last: now };
    this.#ports.set(port, stall);
    if (stall.lastedMs >= STALL_MS) return false;
    stall.lastedMs = now - stall.last > GAP_MS ? 0 : stall.lastedMs + Math.min(now - stall.last, STEP_MAX_MS);
    stall.last = now;
    return stall.lastedMs >= STALL_MS;
  }

  answered(port: PropertyKey): void {
    this.#ports.delete(port);
  }

  clear(): void {
    this.#ports.clear();
  }
}

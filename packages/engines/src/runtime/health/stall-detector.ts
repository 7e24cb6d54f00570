/** Longer than it takes for a whole backend to count as unavailable. */
export const STALL_MS = 20_000;
/** The time between two requests counts for at most this much, because the process may have been paused. */
export const SILENCE_STEP_MS = 6000;
/** Requests that are further apart say nothing about the time between them. */
export const GAP_MS = 15_000;

interface Stall {
  lastedMs: number;
  /** Negative infinity after a response. The entry stays, because deleting it would cost every request a rehash. */
  sentAt: number;
  isReported: boolean;
  error: string | undefined;
}

/** Detects one method that keeps failing while others work. One table may be locked, or locked only for writes. */
export class StallDetector {
  readonly #stalls = new Map<string, Stall>();

  /** Returns true if the method has had no response for {@link STALL_MS}. */
  sent(method: string, now: number): boolean {
    const stall = this.#stalls.get(method);
    if (stall === undefined || now - stall.sentAt > GAP_MS) {
      this.#stalls.set(method, { lastedMs: 0, sentAt: now, isReported: false, error: undefined });
      return false;
    }
    stall.lastedMs += Math.min(now - stall.sentAt, SILENCE_STEP_MS);
    stall.sentAt = now;
    return stall.lastedMs >= STALL_MS;
  }

  failed(method: string, error: string): void {
    const stall = this.#stalls.get(method);
    if (stall !== undefined) stall.error = error;
  }

  responded(method: string): void {
    const stall = this.#stalls.get(method);
    if (stall !== undefined) stall.sentAt = Number.NEGATIVE_INFINITY;
  }

  lastError(method: string): string | undefined {
    return this.#stalls.get(method)?.error;
  }

  /** One warning covers all the current stalls. Returns false if an earlier warning covered one of them. */
  markReported(now: number): boolean {
    const stalls = [...this.#stalls.values()].filter(({ sentAt }) => now - sentAt <= GAP_MS);
    const isNew = stalls.every(({ isReported }) => !isReported);
    for (const stall of stalls) stall.isReported = true;
    return isNew;
  }
}

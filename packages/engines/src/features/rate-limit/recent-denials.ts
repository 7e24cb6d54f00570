/** A denial is remembered for at most this long, because the limit may have been reset. */
export const DENIAL_TTL_MS = 1000;
/** A sliding window is asked about this many different amounts. Others get the wait of a smaller amount. */
export const AMOUNTS_MAX = 16;

interface Denial {
  readonly amount: number;
  /** Less than `amount` is available until then. */
  readonly until: number;
  readonly expiresAt: number;
}

/** Repeats a recent denial without a request, so that a flood of denied calls costs the backend almost nothing. */
export class RecentDenials {
  readonly #perSecond: number | undefined;
  /** The newest is last. */
  #denials: Denial[] = [];

  /** @param perSecond Undefined for a sliding window. */
  constructor(perSecond: number | undefined) {
    this.#perSecond = perSecond;
  }

  get isEmpty(): boolean {
    return this.#denials.length === 0;
  }

  add(amount: number, sentAt: number, waitMs: number): void {
    const others = this.#denials.filter((each) => each.expiresAt > sentAt && each.amount !== amount);
    const denial = { amount, until: sentAt + waitMs, expiresAt: sentAt + Math.min(waitMs, DENIAL_TTL_MS) };
    this.#denials = [...others.slice(-AMOUNTS_MAX), denial];
  }

  clear(): void {
    this.#denials = [];
  }

  /**
   * Returns the wait for `amount`, or undefined if the backend has to be asked.
   *
   * @param isBatch True if the amount is a sum of several calls, so that no caller sees the wait.
   */
  waitMs(amount: number, now: number, isBatch: boolean = false): number | undefined {
    if (this.isEmpty) return undefined;
    this.#denials = this.#denials.filter(({ expiresAt }) => now < expiresAt);
    const smaller = this.#denials.filter((each) => each.amount <= amount);
    const last = smaller.at(-1);
    if (last === undefined) return undefined;
    if (this.#perSecond !== undefined) return last.until - now + ((amount - last.amount) / this.#perSecond) * 1000;
    const isPrecise = isBatch || this.#denials.length >= AMOUNTS_MAX || smaller.some((each) => each.amount === amount);
    return isPrecise ? Math.max(...smaller.map(({ until }) => until)) - now : undefined;
  }
}

/** What was not enough for as much is hardly enough a moment later. So a crowd that is refused costs the engine next to nothing. */
import type { ConsumeResult } from '../../ports/backend.ts';

/** Somebody may have reset the limit. */
export const KNOWN_MAX_MS = 1000;
/** For so many amounts the engine is asked when a quota has them. Others hear the time of a smaller one, which may be too short. */
export const AMOUNTS_MAX = 16;

interface Refusal {
  readonly amount: number;
  /** Until then, there is less than that. */
  readonly until: number;
  readonly isKnownUntil: number;
}

export class Refusals {
  readonly #perSecond: number | undefined;
  /** The latest last. */
  #all: Refusal[] = [];

  /** Without `perSecond`: of a quota. */
  constructor(perSecond: number | undefined) {
    this.#perSecond = perSecond;
  }

  note(amount: number, askedAt: number, waitMs: number): void {
    const others = this.#all.filter((each) => each.isKnownUntil > askedAt && each.amount !== amount);
    const refusal = { amount, until: askedAt + waitMs, isKnownUntil: askedAt + Math.min(waitMs, KNOWN_MAX_MS) };
    this.#all = [...others.slice(-AMOUNTS_MAX), refusal];
  }

  forget(): void {
    this.#all = [];
  }

  /** Undefined when the engine has to be asked. `isSum`: nobody is told the time. */
  known(amount: number, now: number, isSum: boolean): ConsumeResult | undefined {
    if (this.#all.length === 0) return undefined;
    this.#all = this.#all.filter(({ isKnownUntil }) => now < isKnownUntil);
    const smaller = this.#all.filter((each) => each.amount <= amount);
    const last = smaller.at(-1);
    if (last === undefined) return undefined;
    if (this.#perSecond !== undefined)
      return { waitMs: last.until - now + ((amount - last.amount) / this.#perSecond) * 1000 };
    const isEnough = isSum || this.#all.length >= AMOUNTS_MAX || smaller.some((each) => each.amount === amount);
    return isEnough ? { waitMs: Math.max(...smaller.map(({ until }) => until)) - now } : undefined;
  }
}

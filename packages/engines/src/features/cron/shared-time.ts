import type { Instant } from '@quorate/patterns/base';
import type { EngineEnv } from '../../runtime/async/time.ts';

/** A question that is older may be on a connection that has died. */
const JOINED_MS = 20;
const PROMPT_MS = 500;

/** Jobs that are due together ask for the engine's time once. */
export class SharedTime {
  #open: { readonly at: Instant; readonly answer: Promise<number> } | undefined;
  /** Of the monotonic clock, by the last prompt answer. */
  #aheadMs = Number.NEGATIVE_INFINITY;

  ask({ clock }: EngineEnv, question: () => Promise<number>): Promise<number> {
    const at = clock.monotonic();
    if (this.#open !== undefined && at - this.#open.at < JOINED_MS) return this.#open.answer;
    const answer: Promise<number> = question()
      .then((told) => this.#atHearing(told, at, clock.monotonic()))
      .finally(() => {
        if (this.#open?.answer === answer) this.#open = undefined;
      });
    this.#open = { at, answer };
    return answer;
  }

  /** A late answer was right at some moment since the question: an earlier one says at which. */
  #atHearing(told: number, askedAt: number, now: number): number {
    const tookMs = now - askedAt;
    if (tookMs > PROMPT_MS) return Math.max(told, Math.floor(Math.min(now + this.#aheadMs, told + tookMs)));
    this.#aheadMs = told - now;
    return told;
  }
}

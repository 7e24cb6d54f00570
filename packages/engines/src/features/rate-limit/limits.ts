import { onAbort } from '@quorate/patterns/base';
import { LruMap } from '@quorate/patterns/resilience';
import type { Context } from '../../runtime/context.ts';
import type { Shutdown } from '../../runtime/shutdown.ts';
import { Questions } from './questions.ts';

const LOST_COUNTS_MAX = 1000;

export type Closing = Pick<Shutdown, 'closing' | 'refuse'>;

/** What the limits of one coordinator know together. Not in a `RateLimiter`, of which a program may make one for each call or customer. */
export class Limits<Line extends { close(reason: unknown): void }> {
  readonly end: Closing;
  readonly questions: Questions;
  /** Those that have callers, by the key of their meter. */
  readonly lines: Map<string, Line> = new Map();
  /**
   * Asking the engine again was late as well, or in vain, and nothing was granted in time since. One that is always so delays all windows alike, and would otherwise let
   * nothing pass.
   */
  isSlow = false;
  /** By the key of their meter: counting anew was refused. The next grant holds however late: a large amount may always be slow, while other limits are quick. */
  readonly lostCounts: LruMap<true> = new LruMap(LOST_COUNTS_MAX);
  /** How many lines are waiting for so long that they look for a reset meanwhile. */
  looking = 0;
  /** Until when, by name; the oldest first. */
  readonly #impatient = new Map<string, number>();

  constructor({ env, backend, shutdown: end }: Context<unknown>) {
    this.questions = Questions.to(env, backend.meters?.pool);
    this.end = end;
    onAbort(end.closing, {
      handleEvent: () => {
        for (const line of this.lines.values()) line.close(end.closing.reason);
      },
    });
  }

  /** Whether somebody has lately given up waiting for that limit: under overload each does so soon after he is first. */
  isImpatient(name: string, now: number): boolean {
    return now < (this.#impatient.get(name) ?? Number.NEGATIVE_INFINITY);
  }

  noteImpatience(name: string, now: number, forMs: number): void {
    this.#impatient.delete(name);
    for (const [old, until] of this.#impatient) {
      if (until > now) break;
      this.#impatient.delete(old);
    }
    this.#impatient.set(name, now + forMs);
  }
}

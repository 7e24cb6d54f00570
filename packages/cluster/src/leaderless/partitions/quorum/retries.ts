/**
 * Limits retries and hedged requests to a fifth of the calls plus ten per second, so that they do not add to an
 * overload.
 */
import type { Env } from '@quorate/env';
import { sleep } from '@quorate/env/async';
import type { Instant } from '@quorate/patterns/base';
import { RetryBudget } from '@quorate/patterns/resilience';

/** A call is retried at this interval even without budget, because no other call may bring about what it waits for. */
const FALLBACK_MS = 1000;

export class Retries {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #budget: RetryBudget = new RetryBudget();

  constructor(env: Pick<Env, 'clock' | 'timers'>) {
    this.#env = env;
  }

  /** Records the start of a call. */
  begin(now: Instant): void {
    this.#budget.deposit(now);
  }

  get hasSpare(): boolean {
    return this.#budget.balance(this.#env.clock.monotonic()) >= 1;
  }

  /** Uses the budget for one extra request. Returns false if there is none left. */
  take(): boolean {
    return this.#budget.withdraw(this.#env.clock.monotonic());
  }

  /** Waits before a retry: for `waitMs`, or longer if the budget is used up, but not until the deadline. */
  pause(waitMs: number, until: Instant): Promise<void> {
    if (this.take()) return sleep(this.#env, waitMs);
    const leftMs = until - this.#env.clock.monotonic();
    return sleep(this.#env, Math.max(waitMs, Math.min(FALLBACK_MS, 0.75 * leftMs)));
  }
}

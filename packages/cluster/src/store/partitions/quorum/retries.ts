/** How much is asked a second time: a fifth of the calls, and ten a second. Where all are slow, to ask more of them makes all slower. */
import type { Env } from '@quorate/env';
import type { Instant } from '@quorate/patterns/base';
import { RetryBudget } from '@quorate/patterns/resilience';
import { pause } from '../../replication/within.ts';

/** So often a call is tried again whatever the budget says: it may wait for what no other call brings about. */
const SPARING_MS = 1000;

export class Retries {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #budget: RetryBudget = new RetryBudget();

  constructor(env: Pick<Env, 'clock' | 'timers'>) {
    this.#env = env;
  }

  /** A call begins. */
  begin(now: Instant): void {
    this.#budget.deposit(now);
  }

  get hasSpare(): boolean {
    return this.#budget.balance(this.#env.clock.monotonic()) >= 1;
  }

  /** Whether somebody more may be asked now. Then it is counted. */
  take(): boolean {
    return this.#budget.withdraw(this.#env.clock.monotonic());
  }

  /** Before a call that has been refused is tried again: for `waitMs`, or longer when too many are, but not until its time is over. */
  pause(waitMs: number, until: Instant): Promise<void> {
    if (this.take()) return pause(this.#env, waitMs);
    const leftMs = until - this.#env.clock.monotonic();
    return pause(this.#env, Math.max(waitMs, Math.min(SPARING_MS, 0.75 * leftMs)));
  }
}

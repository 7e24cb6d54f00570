import type { Env, LogFields } from '@quorate/env';
import { TokenBucket } from '@quorate/patterns/resilience';

/** The burst size and rate of log lines. Suppressed lines are counted in the next one. */
const LINES_MAX = 20;
const LINES_PER_SECOND = 2;

/** A rate-limited log for warnings that remote parties can trigger. */
export class RateLimitedLog {
  readonly #env: Env;
  readonly #lines: TokenBucket = new TokenBucket({ ratePerSecond: LINES_PER_SECOND, burst: LINES_MAX });
  #suppressed = 0;

  constructor(env: Env) {
    this.#env = env;
  }

  warn(message: string, fields: LogFields): void {
    const { log, clock } = this.#env;
    if (!this.#lines.take(1, clock.monotonic())) {
      this.#suppressed += 1;
      return;
    }
    if (this.#suppressed === 0) log.warn(message, fields);
    else log.warn(message, { ...fields, suppressedBefore: this.#suppressed });
    this.#suppressed = 0;
  }
}

import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';

/** Minimum interval between scans, so that deadlines close together share one scan. */
const CHECK_INTERVAL_MS = 5;

/**
 * One timer for any number of deadlines. A call that finishes in time costs nothing: the timer stays armed for the
 * earliest deadline noted, and the owner scans its calls when it fires.
 */
export class DeadlineTimer implements Disposable {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #expire: (now: Instant) => Instant | undefined;
  #armed: Disposable | undefined;
  #armedFor = Number.POSITIVE_INFINITY;

  /** `expire` ends the calls that are due at `now`, and returns the earliest remaining deadline. */
  constructor(env: Pick<Env, 'clock' | 'timers'>, expire: (now: Instant) => Instant | undefined) {
    this.#env = env;
    this.#expire = expire;
  }

  note(deadline: Instant): void {
    if (deadline < this.#armedFor) this.#arm(deadline);
  }

  #arm(when: Instant): void {
    this.#armed?.[Symbol.dispose]();
    this.#armedFor = when;
    this.#armed = this.#env.timers.at(when, () => this.#fire());
  }

  #fire(): void {
    this.#armed = undefined;
    this.#armedFor = Number.POSITIVE_INFINITY;
    const now = this.#env.clock.monotonic();
    const next = this.#expire(now);
    if (next !== undefined) this.note(Instant.of(Math.max(next, now + CHECK_INTERVAL_MS)));
  }

  [Symbol.dispose](): void {
    this.#armed?.[Symbol.dispose]();
    this.#armed = undefined;
    this.#armedFor = Number.POSITIVE_INFINITY;
  }
}

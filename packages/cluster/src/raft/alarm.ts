import type { Env } from '@quorate/env';
import type { Instant } from '@quorate/patterns/base';

/**
 * A timer that is this late indicates an event-loop pause. Pending messages then get a turn before timeouts are
 * checked.
 */
const STALL_MS = 30;

/**
 * One timer for the earliest of many deadlines. It may fire early, because deadlines usually move later; the caller
 * checks what is due.
 */
export class Alarm implements Disposable {
  readonly #env: Env;
  readonly #ring: () => void;
  #timer: Disposable | undefined;
  #at: Instant | undefined;

  constructor(env: Env, ring: () => void) {
    this.#env = env;
    this.#ring = ring;
  }

  /** Makes the timer fire no later than `next`. */
  arm(next: Instant | undefined): void {
    if (next === undefined || (this.#at !== undefined && this.#at <= next)) return;
    this.#timer?.[Symbol.dispose]();
    this.#at = next;
    this.#timer = this.#env.timers.at(next, () => {
      this.#timer = undefined;
      this.#at = undefined;
      if (this.#env.clock.monotonic() - next > STALL_MS) this.#env.tasks.defer(this.#ring);
      else this.#ring();
    });
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
  }
}

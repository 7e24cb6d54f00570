import type { Instant } from '@quorate/patterns/base';
import type { Env } from '../env.ts';

/**
 * One timer for the earliest of many deadlines. A timer that is too early is kept, because a spurious call costs less
 * than a new timer whenever a deadline moves. The callback checks what is due, and arms the timer again.
 */
export class EarliestTimer implements Disposable {
  readonly #env: Pick<Env, 'timers'>;
  readonly #callback: (armedFor: Instant) => void;
  #timer: Disposable | undefined;
  #at: Instant | undefined;
  #isDisposed = false;

  constructor(env: Pick<Env, 'timers'>, callback: (armedFor: Instant) => void) {
    this.#env = env;
    this.#callback = callback;
  }

  /** When the timer will fire. Undefined if it is not armed. */
  get at(): Instant | undefined {
    return this.#at;
  }

  /** Makes the timer fire no later than `at`. */
  arm(at: Instant | undefined): void {
    if (at === undefined || this.#isDisposed || (this.#at !== undefined && this.#at <= at)) return;
    this.#timer?.[Symbol.dispose]();
    this.#at = at;
    this.#timer = this.#env.timers.at(at, () => {
      this.#timer = this.#at = undefined;
      this.#callback(at);
    });
  }

  /** Cancels the timer until the next `arm`. */
  clear(): void {
    this.#timer?.[Symbol.dispose]();
    this.#timer = this.#at = undefined;
  }

  /** Cancels the timer permanently. */
  [Symbol.dispose](): void {
    this.#isDisposed = true;
    this.clear();
  }
}

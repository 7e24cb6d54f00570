import { Instant } from '@quorate/patterns/base';
import type { TimeEnv } from './time.ts';

/**
 * The pause of a loop that looks at its state, acts and waits. A `wake` outside a pause has no effect, so change the
 * state first, and let the loop read it before it waits again.
 *
 * @example
 * while (!isStopped) {
 *   if (hasWork) await work();
 *   else await pause.until(nextDeadline);
 * }
 */
export class WakeableWait {
  readonly #env: TimeEnv;
  #wakers: Set<() => void> | undefined;
  /** Shared by the waits that only a `wake` ends. */
  #untimed: Promise<void> | undefined;
  #endUntimed: (() => void) | undefined;
  readonly #keepResolver = (resolve: () => void): void => {
    this.#endUntimed = resolve;
  };

  constructor(env: TimeEnv) {
    this.#env = env;
  }

  /**
   * Resolves at the monotonic time `at`, or on `wake`. `Infinity` sets no timer.
   *
   * @param isOver Whether a `wake` ends this wait.
   */
  until(at: number, isOver?: () => boolean): Promise<void> {
    if (at !== Number.POSITIVE_INFINITY || isOver !== undefined) return this.#wait(at, isOver);
    this.#untimed ??= new Promise(this.#keepResolver);
    return this.#untimed;
  }

  #wait(at: number, isOver: (() => boolean) | undefined): Promise<void> {
    this.#wakers ??= new Set();
    const wakers = this.#wakers;
    return new Promise((resolve) => {
      const end = (): void => {
        timer?.[Symbol.dispose]();
        wakers.delete(wake);
        resolve();
      };
      const wake = (): void => void ((isOver === undefined || isOver()) && end());
      const timer = at === Number.POSITIVE_INFINITY ? undefined : this.#env.timers.at(Instant.of(at), end);
      wakers.add(wake);
    });
  }

  /** Resolves after `ms`, or on `wake`. */
  sleep(ms: number): Promise<void> {
    return this.until(this.#env.clock.monotonic() + ms);
  }

  /** Ends the waits in progress. */
  wake(): void {
    this.#endUntimed?.();
    this.#untimed = this.#endUntimed = undefined;
    if (this.#wakers !== undefined) for (const wake of this.#wakers) wake();
  }
}

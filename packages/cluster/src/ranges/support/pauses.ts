import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';

/** Sleeps that all end when their owner stops, so that no timer outlives it. */
export class Pauses {
  readonly #env: Pick<Env, 'clock' | 'timers' | 'tasks'>;
  readonly #wakers = new Set<() => void>();
  #isStopped = false;

  constructor(env: Pick<Env, 'clock' | 'timers' | 'tasks'>) {
    this.#env = env;
  }

  /** Resolves after `ms`, or as soon as `early` settles. */
  sleep(ms: number, early?: Promise<unknown>): Promise<void> {
    if (this.#isStopped) return this.nextTurn();
    const { clock, timers } = this.#env;
    return new Promise((resolve) => {
      const wake = (): void => {
        timer[Symbol.dispose]();
        this.#wakers.delete(wake);
        resolve();
      };
      const timer = timers.at(Instant.add(clock.monotonic(), ms), wake);
      this.#wakers.add(wake);
      early?.then(wake, wake);
    });
  }

  /** Lets the event loop serve other work. */
  nextTurn(): Promise<void> {
    return new Promise((resolve) => this.#env.tasks.defer(resolve));
  }

  stop(): void {
    this.#isStopped = true;
    for (const wake of [...this.#wakers]) wake();
  }
}

import type { Env } from '@quorate/env';
import { nextTurn, sleepUnlessAborted } from '@quorate/env/async';

/** Sleeps that all end when their owner stops, so that no timer outlives it. */
export class Pauses {
  readonly #env: Pick<Env, 'clock' | 'timers' | 'tasks'>;
  readonly #stopped = new AbortController();

  constructor(env: Pick<Env, 'clock' | 'timers' | 'tasks'>) {
    this.#env = env;
  }

  /** Resolves after `ms`, or as soon as `early` settles. */
  sleep(ms: number, early?: Promise<unknown>): Promise<void> {
    const { signal } = this.#stopped;
    if (signal.aborted) return this.nextTurn();
    if (early === undefined) return sleepUnlessAborted(this.#env, ms, signal);
    const settled = new AbortController();
    const wake = (): void => settled.abort(null);
    early.then(wake, wake);
    return sleepUnlessAborted(this.#env, ms, signal, settled.signal);
  }

  /** Lets the event loop serve other work. */
  nextTurn(): Promise<void> {
    return nextTurn(this.#env);
  }

  stop(): void {
    this.#stopped.abort(null);
  }
}

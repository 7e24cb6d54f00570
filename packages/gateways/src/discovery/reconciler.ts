import { sleepUnlessAborted, WakeableWait } from '@quorate/env/async';
import { reasonOf } from '@quorate/patterns/base';
import type { DiscoveryEnv } from './registry-view.ts';

const RETRY_MS = 500;

/**
 * Runs a step whenever it is requested, one at a time, and repeats it until it resolves with true. Every node runs the
 * same steps, so their writes must be conditional. No node's death then leaves the work undone.
 */
export class Reconciler implements Disposable {
  readonly #pause: WakeableWait;
  readonly #closing = new AbortController();
  #isRequested = false;

  /** @param what Completes "cannot" in the log. */
  constructor(env: DiscoveryEnv, what: string, step: (signal: AbortSignal) => Promise<boolean>) {
    this.#pause = new WakeableWait(env);
    void this.#run(env, what, step);
  }

  request(): void {
    this.#isRequested = true;
    this.#pause.wake();
  }

  [Symbol.dispose](): void {
    this.#closing.abort();
    this.#pause.wake();
  }

  async #run(env: DiscoveryEnv, what: string, step: (signal: AbortSignal) => Promise<boolean>): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      if (!this.#isRequested) {
        await this.#pause.until(Number.POSITIVE_INFINITY);
        continue;
      }
      this.#isRequested = false;
      if (await step(signal).catch((error) => env.log.debug(`cannot ${what}`, { reason: reasonOf(error) }))) continue;
      this.#isRequested = true;
      await sleepUnlessAborted(env, RETRY_MS, signal);
    }
  }
}

/** The blocking queries of one gateway that are waiting now. */
import { Instant } from '@quorate/patterns/base';
import type { DiscoveryEnv } from '../../discovery/registry-view.ts';
import { ApiError, type ApiRequest } from '../exchange.ts';

/** Wakes a waiter when its data has changed, until the result is disposed of. It must not call `wake` synchronously. */
export type Trigger = (wake: () => void) => Disposable;

/** Consul adds up to this fraction to each wait, so that clients do not all return at the same time. */
const JITTER_FRACTION = 1 / 16;

export class Waiters {
  readonly #env: DiscoveryEnv;
  readonly #max: number;
  readonly #jitter: () => number;
  readonly #ends = new Set<() => void>();

  constructor(env: DiscoveryEnv, max: number) {
    const random = env.random.stream('blocking-queries');
    this.#env = env;
    this.#max = max;
    this.#jitter = () => 1 + random.float() * JITTER_FRACTION;
  }

  get size(): number {
    return this.#ends.size;
  }

  /** Resolves with true when `trigger` fires, and with false after the wait, a disconnect or `releaseAll`. */
  wait(request: ApiRequest, waitMs: number, trigger: Trigger): Promise<boolean> {
    if (this.size >= this.#max)
      throw new ApiError(429, `${this.#max} blocking queries are waiting already: use another node`);
    const { clock, timers } = this.#env;
    return new Promise((resolve) => {
      const end = (hasChanged = false): void => {
        if (!this.#ends.delete(end)) return;
        timer[Symbol.dispose]();
        subscription[Symbol.dispose]();
        resolve(hasChanged);
      };
      const timer = timers.at(Instant.add(clock.monotonic(), waitMs * this.#jitter()), () => end());
      const subscription = trigger(() => end(true));
      this.#ends.add(end);
      request.onDisconnect(() => end());
    });
  }

  releaseAll(): void {
    for (const end of this.#ends) end();
  }
}

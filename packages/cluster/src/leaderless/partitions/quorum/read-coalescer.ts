/**
 * Coalesces concurrent reads of a hot key. Beyond a few in flight, reads that arrive within a short window share one
 * quorum read. It starts after the last of them has arrived, so each still sees every earlier write.
 */

import type { Env } from '@quorate/env';
import { sleep } from '@quorate/env/async';

/** This many reads of a key run concurrently without a delay. */
const CONCURRENT_MAX = 8;
/** The window within which further reads are coalesced. */
const WINDOW_MS = 2;

export class ReadCoalescer {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #inFlight: Map<string, number> = new Map();
  readonly #pending: Map<string, Promise<unknown>> = new Map();
  /** The number of reads that shared the result of another. */
  spared = 0;

  constructor(env: Pick<Env, 'clock' | 'timers'>) {
    this.#env = env;
  }

  /** Reads with the same `name` can share a result. */
  read<T>(name: string, begin: () => Promise<T>): Promise<T> {
    const pending = this.#pending.get(name);
    if (pending !== undefined) {
      this.spared += 1;
      return pending as Promise<T>;
    }
    if ((this.#inFlight.get(name) ?? 0) < CONCURRENT_MAX) return this.#begin(name, begin);
    const shared = sleep(this.#env, WINDOW_MS).then(() => {
      this.#pending.delete(name);
      return this.#begin(name, begin);
    });
    this.#pending.set(name, shared);
    return shared;
  }

  async #begin<T>(name: string, begin: () => Promise<T>): Promise<T> {
    this.#inFlight.set(name, (this.#inFlight.get(name) ?? 0) + 1);
    try {
      return await begin();
    } finally {
      const left = this.#inFlight.get(name)! - 1;
      if (left === 0) this.#inFlight.delete(name);
      else this.#inFlight.set(name, left);
    }
  }
}

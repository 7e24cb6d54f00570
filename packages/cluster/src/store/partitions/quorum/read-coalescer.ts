/**
 * Coalesces concurrent reads of a hot key. Beyond a few in flight, reads that arrive within a short window share one
 * quorum read. It starts after the last of them has arrived, so each still sees every earlier write.
 */
import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';

/** This many reads of a key run concurrently without a delay. */
const ALONE = 8;
/** The window within which further reads are coalesced. */
const GATHER_MS = 2;

export class ReadCoalescer {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #underWay: Map<string, number> = new Map();
  readonly #gathering: Map<string, Promise<unknown>> = new Map();
  /** The number of reads that shared the result of another. */
  spared = 0;

  constructor(env: Pick<Env, 'clock' | 'timers'>) {
    this.#env = env;
  }

  /** Reads with the same `name` can share a result. */
  read<T>(name: string, begin: () => Promise<T>): Promise<T> {
    const gathering = this.#gathering.get(name);
    if (gathering !== undefined) {
      this.spared += 1;
      return gathering as Promise<T>;
    }
    if ((this.#underWay.get(name) ?? 0) < ALONE) return this.#begin(name, begin);
    const gathered = this.#moment().then(() => {
      this.#gathering.delete(name);
      return this.#begin(name, begin);
    });
    this.#gathering.set(name, gathered);
    return gathered;
  }

  async #begin<T>(name: string, begin: () => Promise<T>): Promise<T> {
    this.#underWay.set(name, (this.#underWay.get(name) ?? 0) + 1);
    try {
      return await begin();
    } finally {
      const left = this.#underWay.get(name)! - 1;
      if (left === 0) this.#underWay.delete(name);
      else this.#underWay.set(name, left);
    }
  }

  #moment(): Promise<void> {
    const { clock, timers } = this.#env;
    return new Promise((resolve) => timers.at(Instant.add(clock.monotonic(), GATHER_MS), resolve));
  }
}

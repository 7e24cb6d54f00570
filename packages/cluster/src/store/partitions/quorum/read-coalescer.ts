/**
 * Reads of a key that many ask for at once. Beyond a few that are under way, those that come within a moment share one, which begins after the last of them has come: so each sees all that
 * was written before it was asked for, as if it had been alone, and those who keep the key answer some hundred times a second instead of for everybody.
 */
import type { Env } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';

/** So many of a key go their own way, without a delay. */
const ALONE = 8;
/** Others wait for so long for each other. */
const GATHER_MS = 2;

export class ReadCoalescer {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #underWay: Map<string, number> = new Map();
  readonly #gathering: Map<string, Promise<unknown>> = new Map();
  /** Reads that were answered by that of another one. */
  spared = 0;

  constructor(env: Pick<Env, 'clock' | 'timers'>) {
    this.#env = env;
  }

  /** `name` is the same for reads of which one can answer the other. */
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

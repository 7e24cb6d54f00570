/**
 * Redis does not announce expired keys unless the whole server is configured to. So each watcher of a store polls for
 * them. The one that removes a key from the index announces it, which happens exactly once.
 */

import { readFileSync } from 'node:fs';
import { after } from '@quorate/env/async';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import type { Run } from '../client.ts';
import { luaOf, orderedScriptOf } from '../script.ts';
import { NOW } from './now.ts';
import type { StoreKeys } from './store-keys.ts';

const POLL_MS = 5000;
/** Per index and script, because a script blocks the server. */
const SWEEP_MAX = 1000;

export const ANNOUNCE_EXPIRED: string = luaOf(
  { SWEEP_MAX },
  readFileSync(new URL('./lua/stores/announce-expired.lua', import.meta.url), 'utf8'),
);

/** KEYS: index. ARGV: channel. */
const SWEEP = orderedScriptOf(NOW, ANNOUNCE_EXPIRED, 'return announceExpired(KEYS[1])');

export class Sweep implements Disposable {
  readonly #env: EngineEnv;
  readonly #run: Run;
  readonly #storeKeys: StoreKeys;
  /** Undefined after disposal. */
  #timer: Disposable | undefined;

  constructor(env: EngineEnv, run: Run, storeKeys: StoreKeys) {
    this.#env = env;
    this.#run = run;
    this.#storeKeys = storeKeys;
    this.#later();
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
    this.#timer = undefined;
  }

  #later(): void {
    this.#timer = after(this.#env, POLL_MS, () => void this.#poll());
  }

  async #poll(): Promise<void> {
    // A failed sweep is repeated at the next interval.
    await Promise.allSettled(this.#storeKeys.indexes.map((index) => this.#empty(index)));
    if (this.#timer !== undefined) this.#later();
  }

  async #empty(index: string): Promise<void> {
    for (let ended = SWEEP_MAX; ended === SWEEP_MAX && this.#timer !== undefined;)
      ended = Number(await this.#run(SWEEP, [index], [this.#storeKeys.channel]));
  }
}

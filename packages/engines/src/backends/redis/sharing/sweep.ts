/**
 * Redis does not announce expired keys unless the whole server is configured to. So each watcher of a store polls for
 * them. The one that removes a key from the index announces it, which happens exactly once.
 */
import { after } from '@quorate/env/async';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { orderedScriptOf, type Run } from '../client.ts';
import type { StoreKeys } from './store-keys.ts';

const POLL_MS = 5000;
/** Per index and script, because a script blocks the server. */
const SWEEP_MAX = 1000;

/** Lua that needs `now`, and the channel in ARGV[1]. It leaves the expired keys in `ended`. */
export const announceExpired = (index: string): string => `
local ended = redis.call('zrangebyscore', ${index}, '-inf', '(' .. now, 'limit', 0, ${SWEEP_MAX})
for _, key in ipairs(ended) do
  redis.call('zrem', ${index}, key)
  redis.pcall('publish', ARGV[1], key)
end`;

/** KEYS: index. ARGV: channel. */
const SWEEP = orderedScriptOf(`
local time = redis.call('time')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
${announceExpired('KEYS[1]')}
return #ended`);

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

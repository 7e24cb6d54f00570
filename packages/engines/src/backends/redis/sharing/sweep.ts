/**
 * Redis takes away a value that has ended and tells nobody, unless the whole server is set up for it. So whoever follows a store looks for such keys, and tells all who follow: the
 * one that takes a name out of the index does, which makes it once.
 */
import { Instant } from '@quorate/patterns/base';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { orderedScriptOf, type Run } from '../client.ts';
import type { Places } from './places.ts';

const LOOK_MS = 5000;
/** Of one index in one script, which holds up the server. */
const AT_ONCE = 1000;

/** Lua that needs `now`, and the channel in ARGV[1]. Leaves the names in `ended`. */
export const tellEnded = (index: string): string => `
local ended = redis.call('zrangebyscore', ${index}, '-inf', '(' .. now, 'limit', 0, ${AT_ONCE})
for _, key in ipairs(ended) do
  redis.call('zrem', ${index}, key)
  redis.pcall('publish', ARGV[1], key)
end`;

/** KEYS index; ARGV channel. */
const SWEEP = orderedScriptOf(`
local time = redis.call('time')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
${tellEnded('KEYS[1]')}
return #ended`);

export class Sweep implements Disposable {
  readonly #env: EngineEnv;
  readonly #run: Run;
  readonly #places: Places;
  /** Undefined once it is disposed. */
  #timer: Disposable | undefined;

  constructor(env: EngineEnv, run: Run, places: Places) {
    this.#env = env;
    this.#run = run;
    this.#places = places;
    this.#later();
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
    this.#timer = undefined;
  }

  #later(): void {
    const { clock, timers } = this.#env;
    this.#timer = timers.at(Instant.add(clock.monotonic(), LOOK_MS), () => void this.#look());
  }

  async #look(): Promise<void> {
    // What fails is done the next time.
    await Promise.allSettled(this.#places.indexes.map((index) => this.#empty(index)));
    if (this.#timer !== undefined) this.#later();
  }

  async #empty(index: string): Promise<void> {
    for (let ended = AT_ONCE; ended === AT_ONCE && this.#timer !== undefined; )
      ended = Number(await this.#run(SWEEP, [index], [this.#places.channel]));
  }
}

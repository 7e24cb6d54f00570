/** Which keys this process reads and writes most. Where there is much to do only some operations are looked at, each of which stands for those before it. */
import type { Env } from '@quorate/env';
import { Instant, randomBelow, textKey } from '@quorate/patterns/base';
import { HotPartitions, partitionOf } from '@quorate/patterns/partitioning';
import { PARTITIONS } from '../partitions/placement/ring.ts';
import type { SeenHeat, SeenHotKey } from './questions.ts';

/** What is shown is the mean of the last one to two of these. */
const WINDOW_MS = 10_000;
/** Of each second the first thousand operations are all looked at, and of the others fewer and fewer: some thousands of a million. */
const SECOND_MS = 1000;
const LOOKS = 1000;
const GROWTH = 0.25;
/** Of a longer key so much is counted: there are a thousand of them in memory. */
const KEY_LENGTH_MAX = 1000;

export class Heat {
  readonly #env: Pick<Env, 'clock'>;
  readonly #float: () => number;
  readonly #keys: HotPartitions;
  #passed = 0;
  #left = 1;
  #looks = 0;
  #second: Instant;

  constructor(env: Pick<Env, 'clock' | 'random'>) {
    this.#env = env;
    const random = env.random.stream('store/heat');
    this.#float = () => random.float();
    this.#second = env.clock.monotonic();
    const options = {
      partitions: PARTITIONS,
      partitionOf: (name: string) => partitionOf(split(name).key, PARTITIONS),
      windowMs: WINDOW_MS,
      halfLifeMs: WINDOW_MS,
    };
    this.#keys = new HotPartitions(options, this.#second);
  }

  /** Costs next to nothing: reads from memory come by here. */
  note(kind: 'read' | 'write', store: string, key: string): void {
    this.#passed += 1;
    this.#left -= 1;
    if (this.#left <= 0) this.#look(kind, store, key);
  }

  /** The most used keys, the first ones first. */
  seen(length: number): SeenHeat {
    const now = this.#env.clock.monotonic();
    const hot = new Set(this.#keys.advise(now).flatMap((advice) => ('key' in advice ? [advice.key] : [])));
    const { perSecond, keys } = this.#keys.frequent(now, length);
    return {
      perSecond,
      keys: keys.map(({ key: name, ...rates }): SeenHotKey => ({ ...split(name), ...rates, isHot: hot.has(name) })),
    };
  }

  #look(kind: 'read' | 'write', store: string, key: string): void {
    const now = this.#env.clock.monotonic();
    this.#keys.record(kind, `${store.length}:${store}${textKey(key).slice(0, KEY_LENGTH_MAX)}`, now, this.#passed);
    this.#passed = 0;
    if (now >= Instant.add(this.#second, SECOND_MS)) {
      this.#second = now;
      this.#looks = 0;
    }
    this.#looks += 1;
    this.#left = 1 + randomBelow(this.#float, 1 + Math.floor(GROWTH * Math.max(0, this.#looks - LOOKS)));
  }
}

function split(name: string): { readonly store: string; readonly key: string } {
  const at = name.indexOf(':') + 1;
  const end = at + Number(name.slice(0, at - 1));
  return { store: name.slice(at, end), key: name.slice(end) };
}

/**
 * Tracks the keys that this process reads and writes most. Under load it samples, and each sample is weighted by the
 * operations skipped before it.
 */
import type { Env } from '@quorate/env';
import { Instant, randomBelow, textKey } from '@quorate/patterns/base';
import { HotPartitions, partitionOf } from '@quorate/patterns/partitioning';
import { PARTITIONS } from '../partitions/placement/ring.ts';
import type { SeenHeat, SeenHotKey } from './protocol.ts';

/** Reported rates are averages over the last one to two windows. */
const WINDOW_MS = 10_000;
/**
 * The first thousand operations of each second are all sampled, and later ones ever more rarely. A million operations
 * give a few thousand samples.
 */
const SECOND_MS = 1000;
const FULL_SAMPLES = 1000;
const GROWTH = 0.25;
/** Longer keys are truncated, because about a thousand are kept in memory. */
const KEY_LENGTH_MAX = 1000;

export class HotKeys {
  readonly #env: Pick<Env, 'clock'>;
  readonly #float: () => number;
  readonly #keys: HotPartitions;
  #skipped = 0;
  #left = 1;
  #samples = 0;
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

  /** Must be very cheap, because every in-memory read calls it. */
  note(kind: 'read' | 'write', store: string, key: string): void {
    this.#skipped += 1;
    this.#left -= 1;
    if (this.#left <= 0) this.#sample(kind, store, key);
  }

  /** Returns the most used keys, in descending order. */
  seen(length: number): SeenHeat {
    const now = this.#env.clock.monotonic();
    const hot = new Set(this.#keys.advise(now).flatMap((advice) => ('key' in advice ? [advice.key] : [])));
    const { perSecond, keys } = this.#keys.frequent(now, length);
    return {
      perSecond,
      keys: keys.map(({ key: name, ...rates }): SeenHotKey => ({ ...split(name), ...rates, isHot: hot.has(name) })),
    };
  }

  #sample(kind: 'read' | 'write', store: string, key: string): void {
    const now = this.#env.clock.monotonic();
    this.#keys.record(kind, `${store.length}:${store}${textKey(key).slice(0, KEY_LENGTH_MAX)}`, now, this.#skipped);
    this.#skipped = 0;
    if (now >= Instant.add(this.#second, SECOND_MS)) {
      this.#second = now;
      this.#samples = 0;
    }
    this.#samples += 1;
    this.#left = 1 + randomBelow(this.#float, 1 + Math.floor(GROWTH * Math.max(0, this.#samples - FULL_SAMPLES)));
  }
}

function split(name: string): { readonly store: string; readonly key: string } {
  const at = name.indexOf(':') + 1;
  const end = at + Number(name.slice(0, at - 1));
  return { store: name.slice(at, end), key: name.slice(end) };
}

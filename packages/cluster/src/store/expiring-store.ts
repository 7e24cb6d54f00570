/** Values that end by themselves: sessions, answers that are kept for a while. */
import { shownValue, wellFormedKey } from '@quorate/patterns/base';
import { deleteMany, getMany, scan, setMany } from '@quorate/patterns/channels';
import { frozenJson, type Json } from '@quorate/patterns/crdt';
import { ExpiringEverywhere } from './expiring-everywhere.ts';
import { ExpiringSpread } from './expiring-spread.ts';
import { type ExpiringValues, NEVER } from './expiring-values.ts';
import { aboutMany } from './session.ts';
import { keysOf } from './session-keys.ts';
import type { StoreChange } from './store.ts';
import type { StoreHost } from './store-host.ts';
import {
  CALLS,
  expectCallOptions,
  type ListOptions,
  listOptionsOf,
  type ReadOptions,
  type StoreOptions,
  type WriteOptions,
} from './store-options.ts';

export interface ExpiringOptions extends WriteOptions {
  /** From now on. Default: it does not end. */
  readonly ttlMs?: number | undefined;
}

/** One value for each key, for as long as it was given. Of values that are set at once the one counts whose writer's clock showed more. */
export class ExpiringStore<T = Json> {
  readonly name: string;
  readonly #host: StoreHost;
  readonly #values: ExpiringValues;

  constructor(host: StoreHost, name: string, options?: StoreOptions) {
    this.name = name;
    this.#host = host;
    this.#values =
      options?.replicas === undefined
        ? new ExpiringEverywhere(host, name, options)
        : new ExpiringSpread(host, name, options);
  }

  async get(key: string, options?: ReadOptions): Promise<T | undefined> {
    expectCallOptions(this.name, options, CALLS.read);
    this.#host.heat.note('read', this.name, key);
    return (await this.#values.get(wellFormedKey(key, 'a key'), options)) as T | undefined;
  }

  /** `value` is anything that JSON can hold. */
  async set(key: string, value: T, options: ExpiringOptions = {}): Promise<void> {
    expectCallOptions(this.name, options, CALLS.expiring);
    const endMs = this.#endMs(options.ttlMs);
    this.#host.heat.note('write', this.name, key);
    await this.#values.set(wellFormedKey(key, 'a key'), frozenJson(value, 'a value'), endMs, options);
  }

  /** Gives what is there another end. False when nothing is. */
  async touch(key: string, options: ExpiringOptions): Promise<boolean> {
    if (options === undefined) throw new TypeError('touch needs the new end: say touch(key, { ttlMs })');
    expectCallOptions(this.name, options, CALLS.expiring);
    const endMs = this.#endMs(options.ttlMs);
    this.#host.heat.note('write', this.name, key);
    return this.#values.putOff(wellFormedKey(key, 'a key'), endMs, options);
  }

  /** False when there was nothing. */
  async delete(key: string, options?: WriteOptions): Promise<boolean> {
    expectCallOptions(this.name, options, CALLS.write);
    return this.#values.delete(wellFormedKey(key, 'a key'), options);
  }

  /** All keys that hold something, sorted; those that begin with `prefix`. */
  async keys(prefix: string = '', options?: ListOptions): Promise<string[]> {
    expectCallOptions(this.name, options, CALLS.list);
    const holds = async (key: string): Promise<boolean> => (await this.#values.get(key, options)) !== undefined;
    return keysOf(this.#host, { store: this.name, ...this.#values.listing(options), holds }, prefix, options);
  }

  /** Keys as they are set, touched and deleted, by whichever process, from this call on. One whose time is over is told when it is taken away, within some minutes. */
  changes(): AsyncIterableIterator<StoreChange> {
    this.#host.expectOpen();
    const feed = this.#host.feed<StoreChange>(`changes of store "${this.name}"`, () => listening[Symbol.dispose]());
    const listening = this.#values.follow({
      changed: (key) => feed.push({ key }, key.length),
      failed: (error) => feed.fail(error),
    });
    return feed;
  }

  /** What its `replicas`, `copies` and `answers` promise, tolerate and cost, a sentence each. */
  describe(): string[] {
    return this.#values.describe();
  }

  /** In the order of the keys. */
  getMany(keys: Iterable<string>, options?: ReadOptions): Promise<(T | undefined)[]> {
    return aboutMany(options, () =>
      getMany(
        keys,
        (key) => this.get(key, options),
        () => this.#host.nextTurn(),
      ),
    );
  }

  /** Keys that begin with `prefix`, sorted, each with what it holds; they are read 256 at a time. */
  scan(prefix: string = '', options?: ReadOptions): AsyncIterableIterator<[key: string, value: Exclude<T, undefined>]> {
    return scan(
      () => this.keys(prefix, listOptionsOf(options)),
      (key) => this.get(key, options) as Promise<Exclude<T, undefined> | undefined>,
      () => this.#host.nextTurn(),
    );
  }

  /** Each by itself: when it rejects with `outcome: 'unknown'`, some may be written. */
  setMany(entries: Iterable<readonly [key: string, value: T]>, options?: ExpiringOptions): Promise<void> {
    return aboutMany(options, () =>
      setMany(
        entries,
        (key, value) => this.set(key, value, options),
        () => this.#host.nextTurn(),
      ),
    );
  }

  /** The same. */
  deleteMany(keys: Iterable<string>, options?: WriteOptions): Promise<void> {
    return aboutMany(options, () =>
      deleteMany(
        keys,
        (key) => this.delete(key, options),
        () => this.#host.nextTurn(),
      ),
    );
  }

  #endMs(ttlMs: number | undefined): number {
    if (ttlMs === undefined) return NEVER;
    if (!(typeof ttlMs === 'number' && ttlMs > 0 && ttlMs < Number.POSITIVE_INFINITY))
      throw new TypeError(`ttlMs must be a number of milliseconds above 0, not ${shownValue(ttlMs)}`);
    if (ttlMs >= Number.MAX_SAFE_INTEGER) throw new TypeError(`ttlMs must be below 2⁵³ − 1, not ${ttlMs}`);
    return Math.ceil(this.#host.wallMs() + ttlMs);
  }
}

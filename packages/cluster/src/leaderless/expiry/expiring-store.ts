/** Options for writing a value that expires. */

import { ANY, rejects, shownValue, wellFormedKey } from '@quorate/patterns/base';
import { deleteMany, getMany, scan, setMany } from '@quorate/patterns/channels';
import { frozenJson, type Json } from '@quorate/patterns/crdt';
import { checkCalls, STORE, WRITE } from '../api/signatures.ts';
import type { StoreChange } from '../api/store.ts';
import {
  expectCallOptions,
  type ListOptions,
  listOptionsOf,
  type ReadOptions,
  type StoreOptions,
  type WriteOptions,
} from '../api/store-options.ts';
import { withBulkSession } from '../sessions/session.ts';
import { keysOf } from '../sessions/session-keys.ts';
import type { StoreHost } from '../store-host.ts';
import { type ExpiringValues, NEVER } from './expiring-values.ts';
import { PartitionedExpiringValues } from './partitioned-expiring-values.ts';
import { ReplicatedExpiringValues } from './replicated-expiring-values.ts';

export interface ExpiringOptions extends WriteOptions {
  /** The time to live in milliseconds, from now. Default: the value never expires. */
  readonly ttlMs?: number | undefined;
}

/**
 * A store of values that expire, such as sessions or cached responses. Of concurrent writes, the later timestamp wins.
 *
 * @example
 * const sessions = node.store('sessions', { type: 'expiring' });
 * await sessions.set('abc', { user: 'ann' }, { ttlMs: 60_000 });
 */
export class ExpiringStore<T = Json> {
  static {
    const expiring = { ...WRITE, ttlMs: true } as const;
    checkCalls(ExpiringStore, {
      ...STORE,
      set: rejects(ANY, ANY, expiring),
      setMany: rejects(ANY, expiring),
      touch: rejects(ANY, expiring),
    });
  }

  /** The store's name. */
  readonly name: string;
  readonly #host: StoreHost;
  readonly #values: ExpiringValues;

  constructor(host: StoreHost, name: string, options?: StoreOptions) {
    this.name = name;
    this.#host = host;
    this.#values =
      options?.replicas === undefined
        ? new ReplicatedExpiringValues(host, name, options)
        : new PartitionedExpiringValues(host, name, options);
  }

  /** Returns the value, or `undefined` if the key is missing or has expired. */
  async get(key: string, options?: ReadOptions): Promise<T | undefined> {
    expectCallOptions(options);
    this.#host.heat.note('read', this.name, key);
    return (await this.#values.get(wellFormedKey(key, 'a key'), options)) as T | undefined;
  }

  /** Sets a value, which must be JSON-serialisable. */
  async set(key: string, value: T, options: ExpiringOptions = {}): Promise<void> {
    expectCallOptions(options);
    const endMs = this.#endMs(options.ttlMs);
    this.#host.heat.note('write', this.name, key);
    await this.#values.set(wellFormedKey(key, 'a key'), frozenJson(value, 'a value'), endMs, options);
  }

  /** Sets a new time to live. Resolves with `false` if the key has no value. */
  async touch(key: string, options: ExpiringOptions): Promise<boolean> {
    if (options === undefined) throw new TypeError('touch needs a new time to live: call touch(key, { ttlMs })');
    expectCallOptions(options);
    const endMs = this.#endMs(options.ttlMs);
    this.#host.heat.note('write', this.name, key);
    return this.#values.putOff(wellFormedKey(key, 'a key'), endMs, options);
  }

  /** Deletes a key. Resolves with `false` if it had no value. */
  async delete(key: string, options?: WriteOptions): Promise<boolean> {
    expectCallOptions(options);
    return this.#values.delete(wellFormedKey(key, 'a key'), options);
  }

  /** Returns the keys that have a value and start with `prefix`, sorted. */
  async keys(prefix: string = '', options?: ListOptions): Promise<string[]> {
    expectCallOptions(options);
    const holds = async (key: string): Promise<boolean> => (await this.#values.get(key, options)) !== undefined;
    return keysOf(this.#host, { store: this.name, list: this.#values.listing(options), holds }, prefix, options);
  }

  /**
   * Yields each key that any process sets, touches or deletes from now on. An expired key is reported when it is
   * removed, within a few minutes.
   */
  changes(): AsyncIterableIterator<StoreChange> {
    this.#host.expectOpen();
    const feed = this.#host.feed<StoreChange>(`changes of store "${this.name}"`, () => listening[Symbol.dispose]());
    const listening = this.#values.follow({
      changed: (key) => feed.push({ key }, key.length),
      failed: (error) => feed.fail(error),
    });
    return feed;
  }

  /** Explains in sentences the guarantees and costs of this store's `replicas`, `copies` and `answers`. */
  describe(): string[] {
    return this.#values.describe();
  }

  /** Returns the values of several keys, in the order given. */
  getMany(keys: Iterable<string>, options?: ReadOptions): Promise<(T | undefined)[]> {
    return withBulkSession(options, () =>
      getMany(
        keys,
        (key) => this.get(key, options),
        () => this.#host.nextTurn(),
      ),
    );
  }

  /** Iterates over the keys that start with `prefix` and their values, in key order. Values are read 256 at a time. */
  scan(prefix: string = '', options?: ReadOptions): AsyncIterableIterator<[key: string, value: Exclude<T, undefined>]> {
    return scan(
      () => this.keys(prefix, listOptionsOf(options)),
      (key) => this.get(key, options) as Promise<Exclude<T, undefined> | undefined>,
      () => this.#host.nextTurn(),
    );
  }

  /** Sets several values, not atomically. After a rejection with outcome `unknown`, some may have been written. */
  setMany(entries: Iterable<readonly [key: string, value: T]>, options?: ExpiringOptions): Promise<void> {
    return withBulkSession(options, () =>
      setMany(
        entries,
        (key, value) => this.set(key, value, options),
        () => this.#host.nextTurn(),
      ),
    );
  }

  /** Deletes several keys, not atomically. After a rejection with outcome `unknown`, some may have been deleted. */
  deleteMany(keys: Iterable<string>, options?: WriteOptions): Promise<void> {
    return withBulkSession(options, () =>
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

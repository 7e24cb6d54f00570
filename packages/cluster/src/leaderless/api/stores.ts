/** The register, counter, set and map stores. */

import { ANY, Defined, rejects, shownValue } from '@quorate/patterns/base';
import { setMany } from '@quorate/patterns/channels';
import { type Json, latestFirst, pnCounter } from '@quorate/patterns/crdt';
import { counterType, mapType, registerType, setType } from '../records/kinds.ts';
import { withBulkSession } from '../sessions/session.ts';
import type { StoreHost } from '../store-host.ts';
import { checkCalls, READ, STORE, WRITE } from './signatures.ts';
import type { ReadOptions, StoreOptions, WriteOptions } from './store-options.ts';
import { ValueStore } from './value-store.ts';

/**
 * A store with one JSON value per key.
 *
 * @example
 * const carts = node.store('carts');
 * await carts.set('ann', ['apples']);
 * console.log(await carts.get('ann'));
 */
export class RegisterStore<T = Json> extends ValueStore<'register', T | undefined> {
  static {
    checkCalls(RegisterStore, {
      ...STORE,
      getAll: rejects(ANY, READ),
      set: rejects(ANY, ANY, WRITE),
      setMany: rejects(ANY, WRITE),
    });
  }

  constructor(host: StoreHost, name: string, options?: StoreOptions) {
    super(host, name, 'register', options);
  }

  /** Returns the value, or `undefined` if there is none. Of concurrent writes, returns the latest. */
  override async get(key: string, options?: ReadOptions): Promise<T | undefined> {
    return (await this.getAll(key, options))[0];
  }

  /** Returns all concurrently written values, latest first. The next `set` replaces them. */
  async getAll(key: string, options?: ReadOptions): Promise<T[]> {
    return latestFirst(registerType.value(await this.look(key, options))) as T[];
  }

  /** Sets a value, which must be JSON-serialisable. */
  async set(key: string, value: T, options?: WriteOptions): Promise<void> {
    await this.act(key, options, 'set', value as Json);
  }

  /** Sets several values, not atomically. After a rejection with outcome `unknown`, some may have been written. */
  setMany(entries: Iterable<readonly [key: string, value: T]>, options?: WriteOptions): Promise<void> {
    return withBulkSession(options, () =>
      setMany(
        entries,
        (key, value) => this.set(key, value, options),
        () => this.nextTurn(),
      ),
    );
  }
}

/**
 * A store with one integer per key. Concurrent changes are all counted.
 *
 * @example
 * await node.store('views', { type: 'counter' }).add('/home');
 */
export class CounterStore extends ValueStore<'counter', number> {
  static {
    checkCalls(CounterStore, {
      ...STORE,
      add: rejects(ANY, new Defined('the amount'), WRITE),
    });
  }

  constructor(host: StoreHost, name: string, options?: StoreOptions) {
    super(host, name, 'counter', options);
  }

  /** Returns the count, which is 0 for a new key. */
  override async get(key: string, options?: ReadOptions): Promise<number> {
    return pnCounter.value(counterType.inner(await this.look(key, options)));
  }

  /** Adds the integer `by` (default 1), which may be negative. */
  async add(key: string, by: number = 1, options?: WriteOptions): Promise<void> {
    if (!Number.isSafeInteger(by))
      throw new TypeError(`the amount added to "${key}" must be a whole number, not ${shownValue(by)}`);
    if (by === 0) return;
    await this.act(key, options, 'add', by);
  }
}

/**
 * A store with a set of strings per key. If an item is added and removed concurrently, it stays.
 *
 * @example
 * await node.store('tags', { type: 'set' }).add('post-1', 'news');
 */
export class SetStore extends ValueStore<'set', string[]> {
  static {
    checkCalls(SetStore, {
      ...STORE,
      has: rejects(ANY, ANY, READ),
      add: rejects(ANY, ANY, WRITE),
      remove: rejects(ANY, ANY, WRITE),
    });
  }

  constructor(host: StoreHost, name: string, options?: StoreOptions) {
    super(host, name, 'set', options);
  }

  /** Returns the items, sorted. Empty for a new key. */
  override async get(key: string, options?: ReadOptions): Promise<string[]> {
    return setType.value(await this.look(key, options)).sort();
  }

  /** Whether the set contains the item. */
  async has(key: string, item: string, options?: ReadOptions): Promise<boolean> {
    return setType.has(await this.look(key, options), item);
  }

  /** Adds an item to the set. */
  async add(key: string, item: string, options?: WriteOptions): Promise<void> {
    await this.act(key, options, 'add', item);
  }

  /** Removes an item from the set. */
  async remove(key: string, item: string, options?: WriteOptions): Promise<void> {
    await this.act(key, options, 'remove', item);
  }
}

/**
 * A store with named fields per key. Concurrent writes to different fields are all kept.
 *
 * @example
 * await node.store('profiles', { type: 'map' }).set('ann', 'city', 'Oslo');
 */
export class MapStore<T = Json> extends ValueStore<'map', Record<string, T>> {
  static {
    checkCalls(MapStore, {
      ...STORE,
      set: rejects(ANY, ANY, ANY, WRITE),
      remove: rejects(ANY, ANY, WRITE),
    });
  }

  constructor(host: StoreHost, name: string, options?: StoreOptions) {
    super(host, name, 'map', options);
  }

  /** Returns all fields, sorted by name. Empty for a new key. */
  override async get(key: string, options?: ReadOptions): Promise<Record<string, T>> {
    const state = await this.look(key, options);
    const values = mapType
      .keys(state)
      .sort()
      .map((name) => [name, latestFirst(registerType.value(mapType.get(state, name)!))[0] as T] as const);
    return Object.fromEntries(values);
  }

  /** Sets one field to a JSON-serialisable value. */
  async set(key: string, name: string, value: T, options?: WriteOptions): Promise<void> {
    await this.act(key, options, 'set', name, value as Json);
  }

  /** Removes one field. */
  async remove(key: string, name: string, options?: WriteOptions): Promise<void> {
    await this.act(key, options, 'remove', name);
  }
}

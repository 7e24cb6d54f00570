/** Data that processes of an application share, as its code sees it: a store for each type. */

import { shownValue } from '@quorate/patterns/base';
import { setMany } from '@quorate/patterns/channels';
import { type Json, latestFirst, pnCounter } from '@quorate/patterns/crdt';
import { counterType, mapType, registerType, setType } from './kinds.ts';
import { aboutMany } from './session.ts';
import type { StoreHost } from './store-host.ts';
import type { ReadOptions, StoreOptions, WriteOptions } from './store-options.ts';
import { ValueStore } from './value-store.ts';

/** One value for each key. */
export class RegisterStore<T = Json> extends ValueStore<'register', T | undefined> {
  constructor(host: StoreHost, name: string, options?: StoreOptions) {
    super(host, name, 'register', options);
  }

  /** Of values that were set by processes that did not know of each other's, the one that was set later. */
  override async get(key: string, options?: ReadOptions): Promise<T | undefined> {
    return (await this.getAll(key, options))[0];
  }

  /** All that were set by processes that did not know of each other's, the latest first. The next `set` replaces them. */
  async getAll(key: string, options?: ReadOptions): Promise<T[]> {
    return latestFirst(registerType.value(await this.look(key, options))) as T[];
  }

  /** `value` is anything that JSON can hold. */
  async set(key: string, value: T, options?: WriteOptions): Promise<void> {
    await this.act(key, options, 'set', value as Json);
  }

  /** Each by itself: when it rejects with `outcome: 'unknown'`, some may be written. */
  setMany(entries: Iterable<readonly [key: string, value: T]>, options?: WriteOptions): Promise<void> {
    return aboutMany(options, () =>
      setMany(
        entries,
        (key, value) => this.set(key, value, options),
        () => this.nextTurn(),
      ),
    );
  }
}

/** One whole number for each key, that many may change at once. */
export class CounterStore extends ValueStore<'counter', number> {
  constructor(host: StoreHost, name: string, options?: StoreOptions) {
    super(host, name, 'counter', options);
  }

  /** 0 when it was never changed. */
  override async get(key: string, options?: ReadOptions): Promise<number> {
    return pnCounter.value(counterType.inner(await this.look(key, options)));
  }

  /** `by`: a whole number, below 0 to count down. Default 1. */
  async add(key: string, by: number = 1, options?: WriteOptions): Promise<void> {
    if (!Number.isSafeInteger(by))
      throw new TypeError(`what is added to "${key}" must be a whole number, not ${shownValue(by)}`);
    if (by === 0) return;
    await this.act(key, options, 'add', by);
  }
}

/** Several texts for each key. One that is removed by some while others add it stays. */
export class SetStore extends ValueStore<'set', string[]> {
  constructor(host: StoreHost, name: string, options?: StoreOptions) {
    super(host, name, 'set', options);
  }

  /** Sorted; none when there is nothing. */
  override async get(key: string, options?: ReadOptions): Promise<string[]> {
    return setType.value(await this.look(key, options)).sort();
  }

  async has(key: string, item: string, options?: ReadOptions): Promise<boolean> {
    return setType.has(await this.look(key, options), item);
  }

  async add(key: string, item: string, options?: WriteOptions): Promise<void> {
    await this.act(key, options, 'add', item);
  }

  async remove(key: string, item: string, options?: WriteOptions): Promise<void> {
    await this.act(key, options, 'remove', item);
  }
}

/** Values by name for each key: those that are set under different names at once all stay. */
export class MapStore<T = Json> extends ValueStore<'map', Record<string, T>> {
  constructor(host: StoreHost, name: string, options?: StoreOptions) {
    super(host, name, 'map', options);
  }

  /** All that the key holds, sorted by name; empty when there is nothing. */
  override async get(key: string, options?: ReadOptions): Promise<Record<string, T>> {
    const state = await this.look(key, options);
    const values = mapType
      .keys(state)
      .sort()
      .map((name) => [name, latestFirst(registerType.value(mapType.get(state, name)!))[0] as T] as const);
    return Object.fromEntries(values);
  }

  /** `value` is anything that JSON can hold. */
  async set(key: string, name: string, value: T, options?: WriteOptions): Promise<void> {
    await this.act(key, options, 'set', name, value as Json);
  }

  async remove(key: string, name: string, options?: WriteOptions): Promise<void> {
    await this.act(key, options, 'remove', name);
  }
}

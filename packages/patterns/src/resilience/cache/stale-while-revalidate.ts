/**
 * An LRU cache that serves stale values while it revalidates in the background, and when a fetch fails (RFC 5861,
 * sections 3 and 4):
 *
 *     age:   0 ......... freshMs ............ + staleMs ............ + staleIfErrorMs
 *            fresh       stale, revalidated    waits for a fetch;     expired
 *                        in the background     stale if that fails    (the longer of the two)
 *
 * Concurrent requests for a key share the first caller's fetch. A foreground fetch is cancelled when its last waiter
 * cancels. A background fetch continues, but becomes overdue if it exceeds `refreshMaxMs` or a waiter cancels. The next
 * request then starts another fetch, and the first to finish serves all waiters. O(1).
 */

import { offAbort, onAbort } from '../../base/index.ts';
import { expectAbove, expectAtLeast } from '../../base/numbers.ts';
import { Call, type Operation } from '../call.ts';
import { heapSizeOf } from '../memory/heap-size.ts';
import type { MemoryBudget } from '../memory/memory-budget.ts';
import { isAbort } from '../resilience-error.ts';
import { SteadyTime } from '../steady-time.ts';
import type { Time } from '../world.ts';
import { LruMap } from './lru-map.ts';

/** Keys of type `K` are compared as in a `Map`. */
export interface StaleWhileRevalidateOptions<V, K = string> {
  /** How long a value is served without revalidation. */
  readonly freshMs: number;
  /** How long after `freshMs` the stale value is served during revalidation. Default 0. */
  readonly staleMs?: number;
  /** How long after `freshMs` the stale value is served if a fetch fails. Default 0. */
  readonly staleIfErrorMs?: number;
  /** A background fetch that takes longer than this no longer blocks a new one. Default 30,000. */
  readonly refreshMaxMs?: number;
  /** Maximum number of cached keys. Default 1,000. */
  readonly entriesMax?: number;
  /** A limit on the estimated size of the entries, which other caches may share. Default: none. */
  readonly budget?: MemoryBudget;
  /** Called with fetch errors that no caller sees because a stale value was served. */
  readonly onError?: (key: K, error: unknown, old: V) => void;
  /** Returns the age that a value already has when fetched, for example from another cache. Default 0. */
  readonly ageMs?: (value: V) => number;
  /** Whether a value may be cached. Default: always. */
  readonly mayKeep?: (value: V) => boolean;
}

export type Freshness = 'fresh' | 'stale' | 'stale-if-error';

export interface Cached<V> {
  readonly value: V;
  readonly freshness: Freshness;
  readonly ageMs: number;
}

interface Entry<V> {
  readonly value: V;
  readonly at: number;
}

/** An in-flight fetch and its waiters. */
class Fetch<V> {
  readonly call: Call;
  readonly isBackground: boolean;
  readonly startedAt: number;
  readonly promise: Promise<Entry<V>>;
  waiters = 0;
  /** Whether a waiter has cancelled. */
  hadCancelledWaiter = false;
  /**
   * Resolves this fetch with another fetch's result. Set only for background fetches, since only they become overdue.
   */
  answer: ((entry: Entry<V>) => void) | undefined;

  constructor(
    operation: Operation<V>,
    isBackground: boolean,
    startedAt: number,
    load: (fetch: Fetch<V>) => Promise<Entry<V>>,
  ) {
    this.call = new Call(operation, 1, undefined);
    this.isBackground = isBackground;
    this.startedAt = startedAt;
    const loaded = load(this);
    this.promise = !isBackground
      ? loaded
      : new Promise((resolve, reject) => {
          this.answer = resolve;
          loaded.then(resolve, reject);
        });
  }
}

/** The abort reason for an overdue fetch that has been superseded. */
const OVERDUE = new DOMException('a later fetch was faster', 'AbortError');

/** An LRU cache that serves stale values during revalidation and after errors (RFC 5861). */
export class StaleWhileRevalidate<V, K = string> {
  readonly #time: SteadyTime;
  readonly #options: StaleWhileRevalidateOptions<V, K>;
  readonly #freshMs: number;
  readonly #staleMs: number;
  readonly #errorMs: number;
  readonly #refreshMaxMs: number;
  readonly #entries: LruMap<Entry<V>, K>;
  readonly #fetches = new Map<K, Fetch<V>>();
  /** Overdue fetches that have been replaced but are still running. At most one per key. */
  readonly #overdue = new Map<K, Fetch<V>>();

  constructor(time: Pick<Time, 'clock'>, options: StaleWhileRevalidateOptions<V, K>) {
    this.#time = new SteadyTime(time);
    this.#options = options;
    const { freshMs, staleMs = 0, staleIfErrorMs = 0, refreshMaxMs = 30_000, entriesMax = 1_000 } = options;
    expectAtLeast('freshMs', freshMs, 0);
    expectAtLeast('staleMs', staleMs, 0);
    expectAtLeast('staleIfErrorMs', staleIfErrorMs, 0);
    expectAbove('refreshMaxMs', refreshMaxMs, 0);
    expectAtLeast('entriesMax', entriesMax, 1);
    this.#freshMs = freshMs;
    this.#staleMs = freshMs + staleMs;
    this.#errorMs = freshMs + staleIfErrorMs;
    this.#refreshMaxMs = refreshMaxMs;
    this.#entries = new LruMap(entriesMax, options.budget);
  }

  get size(): number {
    return this.#entries.size;
  }

  /** Number of fetches in flight. */
  get fetching(): number {
    return this.#fetches.size + this.#overdue.size;
  }

  /**
   * Returns the value of `key`, calling `fetch` if necessary. The fetch's `call.signal` is aborted when it has no
   * waiters left. Rejects with the fetch's error if no stale value may be served, or with the reason of `signal`.
   */
  get(key: K, fetch: Operation<V>, signal?: AbortSignal): Promise<Cached<V>> {
    if (signal?.aborted === true) return Promise.reject(signal.reason);
    const entry = this.#entries.get(key);
    const ageMs = entry === undefined ? Number.POSITIVE_INFINITY : this.#time.now() - entry.at;
    if (entry !== undefined && ageMs < this.#freshMs)
      return Promise.resolve({ value: entry.value, freshness: 'fresh', ageMs });
    if (entry !== undefined && ageMs < this.#staleMs) {
      this.#revalidate(key, fetch, entry.value);
      return Promise.resolve({ value: entry.value, freshness: 'stale', ageMs });
    }
    return this.#wait(key, fetch, signal);
  }

  /** Returns the value synchronously if it is fresh. Marks the key as recently used. */
  fresh(key: K): V | undefined {
    const entry = this.#entries.get(key);
    return entry !== undefined && this.#time.now() - entry.at < this.#freshMs ? entry.value : undefined;
  }

  /** Returns the value regardless of age, without marking the key as recently used. */
  peek(key: K): V | undefined {
    return this.#entries.peek(key)?.value;
  }

  /** Returns the keys that are cached or being fetched. O(n). */
  keys(): Set<K> {
    return new Set([...this.#entries.keys(), ...this.#fetches.keys(), ...this.#overdue.keys()]);
  }

  /**
   * Replaces the cached value if `isOld` returns true for it. For a fetch that returned an old value and has since
   * obtained a newer one.
   */
  replace(key: K, value: V, isOld: (kept: V) => boolean): void {
    const entry = this.#entries.peek(key);
    if (entry === undefined || !isOld(entry.value) || this.#options.mayKeep?.(value) === false) return;
    this.#store(key, this.#entryOf(value));
  }

  #store(key: K, entry: Entry<V>): void {
    this.#entries.set(key, entry, this.#options.budget && heapSizeOf([key, entry]));
  }

  #entryOf(value: V): Entry<V> {
    return { value, at: this.#time.now() - (this.#options.ageMs?.(value) ?? 0) };
  }

  /** Invalidates the key. The result of a fetch already in flight is not cached. */
  forget(key: K): void {
    this.#entries.delete(key);
    this.#fetches.delete(key);
    this.#overdue.delete(key);
  }

  async #wait(key: K, fetch: Operation<V>, signal: AbortSignal | undefined): Promise<Cached<V>> {
    const others = this.#inFlight(key);
    const running = others ?? this.#fetch(key, fetch, false);
    running.waiters += 1;
    try {
      const { value } = await orAborted(running.promise, signal);
      return { value, freshness: 'fresh', ageMs: 0 };
    } catch (error) {
      if (signal?.aborted === true) {
        running.hadCancelledWaiter = true;
        throw error;
      }
      // The caller that started the shared fetch cancelled it. This caller did not, so fetch again.
      if (others !== undefined && isAbort(error)) return this.#wait(key, fetch, signal);
      const old = this.#entries.peek(key);
      const ageMs = old === undefined ? Number.POSITIVE_INFINITY : this.#time.now() - old.at;
      if (old === undefined || ageMs >= this.#errorMs) throw error;
      this.#options.onError?.(key, error, old.value);
      return { value: old.value, freshness: 'stale-if-error', ageMs };
    } finally {
      running.waiters -= 1;
      if (running.waiters === 0 && !running.isBackground && this.#fetches.get(key) === running) {
        this.#fetches.delete(key);
        running.call.cancel(signal?.reason);
      }
    }
  }

  #revalidate(key: K, fetch: Operation<V>, old: V): void {
    if (this.#inFlight(key) !== undefined) return;
    const { promise } = this.#fetch(key, fetch, true);
    promise.catch((error: unknown) => this.#options.onError?.(key, error, old));
  }

  /** Returns the in-flight fetch for the key, unless it is overdue. */
  #inFlight(key: K): Fetch<V> | undefined {
    const running = this.#fetches.get(key);
    if (running === undefined || !running.isBackground) return running;
    if (!running.hadCancelledWaiter && this.#time.now() - running.startedAt <= this.#refreshMaxMs) return running;
    this.#overdue.get(key)?.call.cancel(OVERDUE);
    this.#overdue.set(key, running);
    this.#fetches.delete(key);
    return undefined;
  }

  #fetch(key: K, operation: Operation<V>, isBackground: boolean): Fetch<V> {
    const startedAt = isBackground ? this.#time.now() : 0;
    const fetch = new Fetch<V>(operation, isBackground, startedAt, (running) => this.#load(key, operation, running));
    this.#fetches.set(key, fetch);
    return fetch;
  }

  async #load(key: K, operation: Operation<V>, running: Fetch<V>): Promise<Entry<V>> {
    // Yield first, so that the fetch is registered before the operation can call back into the cache.
    await undefined;
    try {
      const entry = this.#entryOf(await operation(running.call));
      if (this.#fetches.get(key) === running || this.#overdue.get(key) === running) this.#keep(key, entry, running);
      return entry;
    } finally {
      if (this.#fetches.get(key) === running) this.#fetches.delete(key);
      if (this.#overdue.get(key) === running) this.#overdue.delete(key);
    }
  }

  #keep(key: K, entry: Entry<V>, from: Fetch<V>): void {
    if (this.#options.mayKeep?.(entry.value) !== false) this.#store(key, entry);
    const overdue = this.#overdue.get(key);
    if (overdue === undefined || overdue === from) return;
    // Cancel the overdue fetch, whose result would overwrite the newer value.
    this.#overdue.delete(key);
    overdue.answer?.(entry);
    overdue.call.cancel(OVERDUE);
  }
}

function orAborted<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return promise;
  return new Promise<T>((resolve, reject) => {
    const waiting = { handleEvent: () => reject(signal.reason) };
    onAbort(signal, waiting);
    promise.then(resolve, reject).finally(() => offAbort(signal, waiting));
  });
}

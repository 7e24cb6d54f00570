/**
 * A cache that answers at once with what it has while it fetches anew, and with what it had when fetching fails (RFC 5861, sections 3 and 4):
 *
 *     age:   0 ......... freshMs ............ + staleMs ............ + staleIfErrorMs
 *            fresh       stale, and fetched    waits for a fetch;     gone
 *                        in the background     stale if that fails    (longest of both)
 *
 * However many ask for a key, it is fetched once, for the first of them. Who gives up leaves; a fetch that nobody waits for any more goes on only if it is a
 * background one. One of those that takes too long, or that somebody has waited for in vain, is overdue: the next who asks fetches anew, and whichever
 * ends first answers all. O(1); least recently used entries leave first.
 */

import { offAbort, onAbort } from '../base/index.ts';
import { expectAbove, expectAtLeast } from '../base/numbers.ts';
import { Call, type Operation } from './call.ts';
import { LruMap } from './lru-map.ts';
import { isAbort } from './resilience-error.ts';
import { SteadyTime } from './steady-time.ts';
import type { Time } from './world.ts';

/** `K`: what a key is; two are the same when a `Map` says so. */
export interface StaleWhileRevalidateOptions<V, K = string> {
  /** Up to this age nothing is fetched. */
  readonly freshMs: number;
  /** For so long after that the old value is answered while a new one is fetched. Default 0. */
  readonly staleMs?: number;
  /** For so long after `freshMs` the old value is answered when fetching fails. Default 0. */
  readonly staleIfErrorMs?: number;
  /** A fetch in the background that takes longer keeps nobody from fetching anew. Default 30,000. */
  readonly refreshMaxMs?: number;
  /** Keys that are kept. Default 1,000. */
  readonly entriesMax?: number;
  /** Told of errors that no caller sees, because the old value was answered. */
  readonly onError?: (key: K, error: unknown, old: V) => void;
  /** How old a value was when it came, such as one from another cache. Default 0. */
  readonly ageMs?: (value: V) => number;
  /** Whether a value may be kept. Default: all. */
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

/** A fetch under way, and who waits for it. */
class Fetch<V> {
  readonly call: Call;
  readonly isBackground: boolean;
  readonly startedAt: number;
  readonly promise: Promise<Entry<V>>;
  waiters = 0;
  /** Somebody has left who waited for it. */
  wasLeft = false;
  /** Another fetch has the answer. Only for those in the background, which alone are ever overdue. */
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

/** Told to a fetch that another one was faster than. */
const OVERDUE = new DOMException('a later fetch was faster', 'AbortError');

export class StaleWhileRevalidate<V, K = string> {
  readonly #time: SteadyTime;
  readonly #options: StaleWhileRevalidateOptions<V, K>;
  readonly #freshMs: number;
  readonly #staleMs: number;
  readonly #errorMs: number;
  readonly #refreshMaxMs: number;
  readonly #entries: LruMap<Entry<V>, K>;
  readonly #fetches = new Map<K, Fetch<V>>();
  /** Those in whose place another fetch was begun: one for each key at most. */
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
    this.#entries = new LruMap(entriesMax);
  }

  get size(): number {
    return this.#entries.size;
  }

  /** Fetches that are under way. */
  get fetching(): number {
    return this.#fetches.size + this.#overdue.size;
  }

  /**
   * The value of `key`, fetched by `fetch` if need be, whose `call.signal` is aborted when nobody waits for it any more. Rejects with what `fetch` rejects
   * with when there is no old value that may stand in, or with the reason of `signal`.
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

  /** The value of `key` while it is fresh, without a promise. Counts as a use. */
  fresh(key: K): V | undefined {
    const entry = this.#entries.get(key);
    return entry !== undefined && this.#time.now() - entry.at < this.#freshMs ? entry.value : undefined;
  }

  /** The value of `key`, whatever its age. Does not count as a use. */
  peek(key: K): V | undefined {
    return this.#entries.peek(key)?.value;
  }

  /** Those that are kept or being fetched. O(n). */
  keys(): Set<K> {
    return new Set([...this.#entries.keys(), ...this.#fetches.keys(), ...this.#overdue.keys()]);
  }

  /** For a fetch that has answered with an old value, and has got a newer one since. Does nothing unless `isOld` says so of what is kept. */
  replace(key: K, value: V, isOld: (kept: V) => boolean): void {
    const entry = this.#entries.peek(key);
    if (entry === undefined || !isOld(entry.value) || this.#options.mayKeep?.(value) === false) return;
    this.#entries.set(key, this.#entryOf(value));
  }

  #entryOf(value: V): Entry<V> {
    return { value, at: this.#time.now() - (this.#options.ageMs?.(value) ?? 0) };
  }

  /** The next `get` fetches. A fetch under way is not kept. */
  forget(key: K): void {
    this.#entries.delete(key);
    this.#fetches.delete(key);
    this.#overdue.delete(key);
  }

  async #wait(key: K, fetch: Operation<V>, signal: AbortSignal | undefined): Promise<Cached<V>> {
    const others = this.#underWay(key);
    const running = others ?? this.#fetch(key, fetch, false);
    running.waiters += 1;
    try {
      const { value } = await orAborted(running.promise, signal);
      return { value, freshness: 'fresh', ageMs: 0 };
    } catch (error) {
      if (signal?.aborted === true) {
        running.wasLeft = true;
        throw error;
      }
      // Who began it has given up, not this caller.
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
    if (this.#underWay(key) !== undefined) return;
    const { promise } = this.#fetch(key, fetch, true);
    promise.catch((error: unknown) => this.#options.onError?.(key, error, old));
  }

  /** The fetch of this key that is worth waiting for. */
  #underWay(key: K): Fetch<V> | undefined {
    const running = this.#fetches.get(key);
    if (running === undefined || !running.isBackground) return running;
    if (!running.wasLeft && this.#time.now() - running.startedAt <= this.#refreshMaxMs) return running;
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
    // Whom the operation calls finds it under way.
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
    if (this.#options.mayKeep?.(entry.value) !== false) this.#entries.set(key, entry);
    const overdue = this.#overdue.get(key);
    if (overdue === undefined || overdue === from) return;
    // It would overwrite what is newer.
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

import {
  type CallContext,
  FailedAnswer,
  failedResponse,
  processMemory,
  StaleWhileRevalidate,
} from '@quorate/patterns/resilience';
import { channelOf, type OnEvent } from '../platform/events.ts';
import { callable, checkFunction, checkOptions, count, duration, type Rules, runtime } from '../platform/options.ts';
import { type RuntimeOptions, runtimeOf } from '../platform/runtime.ts';
import { cloneIfResponse, isResponse } from './clone-response.ts';
import { CALL_RULES, type CallOptions, unwrapFailure } from './guard.ts';
import { keyOf, type WithoutKey } from './keyed.ts';

/** Options of {@link cached}. */
export interface CachedOptions<K> extends RuntimeOptions {
  /** How long a value is returned without reloading, in milliseconds. Default 60,000. */
  readonly freshMs?: number | undefined;
  /**
   * How long after `freshMs` the stale value is still returned while it is reloaded in the background, in milliseconds.
   * Defaults to `freshMs`.
   */
  readonly staleMs?: number | undefined;
  /** How long after `freshMs` the stale value is returned if loading fails, in milliseconds. Defaults to `staleMs`. */
  readonly staleIfErrorMs?: number | undefined;
  /** Maximum number of entries. The least recently used is evicted first, also if the process's caches exceed a
   * quarter of the heap. Default 1,000. */
  readonly entriesMax?: number | undefined;
  /** Listener for load failures that callers do not see. None by default. */
  readonly onEvent?: OnEvent<CachedEvent<K>> | undefined;
}

/** Reports a load failure that no caller saw, because a stale value was returned instead. */
export interface CachedEvent<K> {
  readonly kind: 'load-failed';
  readonly key: K;
  readonly error: unknown;
}

/** A cached value, with the original key so that events can report it. */
interface Loaded<K, T> {
  readonly key: K;
  readonly answer: T;
}

/** A function whose results are cached. */
export interface Cached<K, T> {
  /** Returns the value for `key`, loading it if necessary. */
  (key: K, options?: CallOptions): Promise<T>;
  /** Removes the entry for `key`, so that the next call loads it again. */
  invalidate(key: K): void;
  /** The number of cached entries. */
  readonly size: number;
}

const RULES: Rules<CachedOptions<unknown>> = {
  env: runtime,
  freshMs: duration,
  staleMs: duration,
  staleIfErrorMs: duration,
  entriesMax: count,
  onEvent: callable,
};

/**
 * Wraps `load` in an in-process cache with stale-while-revalidate. Concurrent calls for one key share a single load.
 * Failures are not cached; a stale value is returned instead, if there is one.
 *
 * Keys are primitives or objects, and objects are compared by content. A key whose content cannot be read, such as a
 * `Map`, is rejected with a `TypeError`.
 *
 * @example
 * const priceOf = cached((sku: string) => fetchPrice(sku), { freshMs: 5_000 });
 * const price = await priceOf('tea');
 */
export function cached<K = void, T = unknown>(
  load: (key: K, context: CallContext) => PromiseLike<T> | T,
  options: CachedOptions<K> = {},
): Cached<K, T> & WithoutKey<K, T> {
  checkFunction('cached', 'load', load);
  checkOptions('cached', options, RULES as Rules<CachedOptions<K>>);
  const env = runtimeOf(options);
  const { freshMs = 60_000, staleMs = freshMs, staleIfErrorMs = staleMs, entriesMax = 1_000 } = options;
  const events = channelOf(options.onEvent);
  const cache = new StaleWhileRevalidate<Loaded<K, T>, unknown>(env, {
    freshMs,
    staleMs,
    staleIfErrorMs,
    entriesMax,
    budget: processMemory().copies,
    mayKeep: ({ answer }) => !isResponse(answer) || answer.ok !== false,
    onError: (_, error, { key }) => events?.publish({ kind: 'load-failed', key, error: unwrapFailure(error) }),
  });
  const get = async (key: K, signal: AbortSignal | undefined): Promise<T> => {
    try {
      const answerOf = async (context: CallContext): Promise<Loaded<K, T>> => ({
        key,
        answer: await loaded(load(key, context), env.clock.wall),
      });
      const { value } = await cache.get(keyOf('cached', key), answerOf, signal);
      return cloneIfResponse(value.answer);
    } catch (error) {
      if (error instanceof FailedAnswer) return cloneIfResponse(error.answer as T);
      throw error;
    }
  };
  const ask = (key: K, given?: CallOptions): Promise<T> => {
    try {
      const kept = given === undefined ? cache.fresh(keyOf('cached', key)) : undefined;
      if (kept !== undefined) return Promise.resolve(cloneIfResponse(kept.answer));
    } catch (error) {
      return Promise.reject(error);
    }
    return getChecked(key, given, get);
  };
  const invalidate = (key: K): void => cache.forget(keyOf('cached', key));
  return Object.defineProperties(ask, {
    invalidate: { value: invalidate },
    size: { get: () => cache.size },
  }) as Cached<K, T> & WithoutKey<K, T>;
}

async function getChecked<K, T>(
  key: K,
  given: CallOptions | undefined,
  get: (key: K, signal: AbortSignal | undefined) => Promise<T>,
): Promise<T> {
  if (given !== undefined) checkOptions('cached', given, CALL_RULES);
  return get(key, given?.signal);
}

/** Turns a `Response` with a failure status such as 503 into a rejection, so that the cache can use a stale value. */
async function loaded<T>(answer: PromiseLike<T> | T, wallMs: () => number): Promise<T> {
  const value = await answer;
  const failure = failedResponse(value, wallMs);
  return failure === undefined ? value : Promise.reject(failure);
}

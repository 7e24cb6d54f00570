import { type CallContext, StaleWhileRevalidate } from '@quorate/patterns/resilience';
import { GLOBALS } from '../platform/globals.ts';
import { checkFunction, checkOptions } from '../platform/options.ts';
import { cloneIfResponse } from './clone-response.ts';
import { CALL_RULES, type CallOptions } from './guard.ts';
import { keyOf, type WithoutKey } from './keyed.ts';

/** A function whose concurrent calls with the same key share one execution. */
export type SingleFlight<K, T> = (key: K, options?: CallOptions) => Promise<T>;

/**
 * Deduplicates concurrent calls in this process: callers with the same key share one execution of `call`. Results are
 * not cached. The execution is aborted when all its callers have aborted.
 *
 * Keys are primitives or objects, and objects are compared by content. A key whose content cannot be read, such as a
 * `Map`, is rejected with a `TypeError`.
 *
 * @example
 * const loadUser = singleFlight((id: number) => findUser(id));
 * await Promise.all([loadUser(7), loadUser(7)]); // one query
 */
export function singleFlight<K = void, T = unknown>(
  call: (key: K, context: CallContext) => PromiseLike<T> | T,
): SingleFlight<K, T> & WithoutKey<K, T> {
  checkFunction('singleFlight', 'call', call);
  const flights = new StaleWhileRevalidate<T, unknown>(GLOBALS, { freshMs: 0, mayKeep: () => false });
  const ask: SingleFlight<K, T> = async (key, options) => {
    if (options !== undefined) checkOptions('singleFlight', options, CALL_RULES);
    const { value } = await flights.get(keyOf('singleFlight', key), (context) => call(key, context), options?.signal);
    return cloneIfResponse(value);
  };
  return ask as SingleFlight<K, T> & WithoutKey<K, T>;
}

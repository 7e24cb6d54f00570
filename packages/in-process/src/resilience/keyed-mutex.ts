import { Bulkhead } from '@quorate/patterns/resilience';
import { checkFunction, checkOptions, countOrNone, type Rules, runtime } from '../platform/options.ts';
import { type RuntimeOptions, runtimeOf } from '../platform/runtime.ts';
import { type Callable, type CallOptions, type Guard, guardOf } from './guard.ts';
import { keyOf } from './keyed.ts';

/** Options of {@link keyedMutex}. */
export interface KeyedMutexOptions extends RuntimeOptions {
  /**
   * Maximum number of queued calls per key. Further calls reject with a `ResilienceError` whose `code` is
   * `bulkhead-full`. Default 10,000.
   */
  readonly waitersMax?: number | undefined;
}

/** A mutex per key. */
export interface KeyedMutex {
  /** Runs `call` after all earlier calls with the same key have finished. Object keys are compared by content. */
  <T>(key: unknown, call: Callable<T>, options?: CallOptions): Promise<T>;
  /** The number of keys that have a running call. */
  readonly size: number;
}

const RULES: Rules<KeyedMutexOptions> = { env: runtime, waitersMax: countOrNone };

/** The mutex of one key: a bulkhead with a concurrency of 1. */
interface Mutex {
  readonly policy: Bulkhead;
  readonly guard: Guard;
}

/**
 * Creates an in-process mutex per key. Calls with the same key run one at a time, in arrival order. Calls with
 * different keys run concurrently.
 *
 * @example
 * const mutex = keyedMutex();
 * await mutex(accountId, () => updateBalance(accountId));
 */
export function keyedMutex(options: KeyedMutexOptions = {}): KeyedMutex {
  checkOptions('keyedMutex', options, RULES);
  const env = runtimeOf(options);
  const { waitersMax = 10_000 } = options;
  const byKey = new Map<unknown, Mutex>();
  const mutexOf = (key: unknown): Mutex => {
    const known = byKey.get(key);
    if (known !== undefined) return known;
    const name = `mutex${typeof key === 'string' ? ` for ${key}` : ''}`;
    const policy = new Bulkhead({ concurrentMax: 1, waitersMax, name });
    const mutex = { policy, guard: guardOf('keyedMutex', env, [policy]) };
    byKey.set(key, mutex);
    return mutex;
  };
  const take = async <T>(key: unknown, call: Callable<T>, given?: CallOptions): Promise<T> => {
    checkFunction('keyedMutex', 'call', call);
    const name = keyOf('keyedMutex', key);
    const mutex = mutexOf(name);
    const { policy } = mutex;
    /** Deletes the key's entry if it is idle. `ending` counts calls that have finished but still hold the mutex. */
    const deleteIfIdle = (ending: number): void => {
      if (policy.waiting === 0 && policy.running === ending && byKey.get(name) === mutex) byKey.delete(name);
    };
    const work: Callable<T> = async (context) => {
      try {
        return await call(context);
      } finally {
        // Also clean up here: a caller that aborted has already passed the `finally` below.
        deleteIfIdle(1);
      }
    };
    try {
      return await mutex.guard(work, given);
    } finally {
      deleteIfIdle(0);
    }
  };
  return Object.defineProperty(take, 'size', { get: () => byKey.size }) as KeyedMutex;
}

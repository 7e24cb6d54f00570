/**
 * Detects results which suggest that a callback resolved before its work was done. These are only warnings: an
 * Observable may already be running, and an error status may be expected.
 */
import type { Warnings } from '../warnings.ts';

const GENERATORS = new Set<unknown>(['Generator', 'AsyncGenerator']);

const isPending = (answer: unknown): answer is unknown[] =>
  Array.isArray(answer) &&
  answer.some((each) => typeof each === 'object' && each !== null && typeof propertyOf(each, 'then') === 'function');

/** Awaits an array of thenables, such as lazy postgres.js queries or the result of `map(async …)`. */
export function awaitAll<T>(answer: T): T | Promise<T> {
  return isPending(answer) ? (settleAll(answer) as Promise<T>) : answer;
}

/**
 * Rejects with the first failure, but only after all have settled. Otherwise they would overlap a retry or a
 * compensation.
 */
async function settleAll(list: readonly unknown[]): Promise<unknown[]> {
  // Adopt each thenable once, because a lazy query may be sent on every `await`.
  const started = list.map((each) => Promise.resolve(each));
  const all = Promise.all(started);
  await Promise.allSettled([all, ...started]);
  return all;
}

/**
 * Checks the result of a lock's callback. An array is not awaited: it is also a way to return a promise that needs the
 * lock.
 */
export function checkLockResult<T>(warnings: Warnings, result: T): T {
  if (GENERATORS.has(propertyOf(Object(result), Symbol.toStringTag)))
    warnIfUnfinished(warnings, 'the callback of a lock', result);
  if (!isPending(result)) return result;
  const message = 'a lock was released, but its callback returned an array of promises: return Promise.all() of it';
  warnings.once('QUORATE_UNDONE', message);
  return result;
}

/** Warns once for each `what` and kind of result. */
export function warnIfUnfinished(warnings: Warnings, what: string, result: unknown, isSagaStep: boolean = false): void {
  if (Object(result) !== result) return;
  const problem = describeUnfinished(result as object, isSagaStep);
  if (problem !== undefined) warnings.once('QUORATE_UNDONE', `${what} counts as completed, but returned ${problem}`);
}

function describeUnfinished(result: object, isSagaStep: boolean): string | undefined {
  if (typeof result === 'function') return 'a function that is never called: call it, or pass that function directly';
  const [subscribe, pipe, status] = ['subscribe', 'pipe', 'status'].map((name) => propertyOf(result, name));
  if (typeof subscribe === 'function' && typeof pipe === 'function')
    return 'an Observable that is never subscribed to: return lastValueFrom() of it';
  if (isEffect(result)) return 'an Effect that is never run: return Effect.runPromise() of it';
  if (GENERATORS.has(propertyOf(result, Symbol.toStringTag)))
    return 'a generator that is never iterated: use an async function';
  if (propertyOf(result, 'exitCode') === null && typeof propertyOf(result, 'kill') === 'function')
    return 'a child process that is still running: await its exit';
  if (isSagaStep && ['compensated', 'stuck'].includes(propertyOf(result, 'kind') as string))
    return 'a saga that was compensated or is stuck: throw a SagaRefusal unless it has completed';
  if (isFailedResponse(result)) return `a Response with status ${status}: throw unless it is ok`;
  return undefined;
}

/**
 * Whether `result` is a fetch `Response` that is not `ok`. Checks the shape, since `fetch` has many implementations.
 */
export function isFailedResponse(result: unknown): result is { readonly status: number; readonly body?: unknown } {
  return propertyOf(Object(result), 'ok') === false && typeof propertyOf(Object(result), 'json') === 'function';
}

/** Checks the type markers of Effect 3 and 4. `Exit` and `Option` have them too, but have nothing left to run. */
function isEffect(result: object): boolean {
  const isMarked = [Symbol.for('effect/Effect'), '~effect/Effect'].some((mark) => mark in result);
  return isMarked && (result as { toJSON?(): { _id?: unknown } }).toJSON?.()?._id === 'Effect';
}

/** Reads a property. Some proxies throw for a missing one. */
function propertyOf(result: object, name: PropertyKey): unknown {
  try {
    return Reflect.get(result, name);
  } catch {
    return undefined;
  }
}

/**
 * Decides whether a callback that has returned has also succeeded. Every handler, step, delivery and `once()` callback
 * passes its result through here before its work is recorded as done.
 */
import { fieldOf } from '@quorate/patterns/base';
import { retryAfterMs } from '@quorate/patterns/resilience';
import type { EngineEnv } from '../async/time.ts';
import { FailedResponse } from '../errors/classify.ts';
import { EngineError } from '../errors/engine-error.ts';

/**
 * Returns `result`, or throws if it, or an element of it, shows that the work was not done. A `Response` that is not
 * `ok` is a retryable failure. Work that nothing has started is a permanent one, because a retry would return the same.
 *
 * @param what The callback, such as `the handler`.
 */
export function checkOutcome<T>(env: EngineEnv, what: string, result: T): T {
  if (!isObject(result)) return result;
  const parts: readonly unknown[] = Array.isArray(result) ? result : [result];
  for (const part of parts) {
    if (!isObject(part)) continue;
    if (isFailedResponse(part)) {
      for (const each of parts) if (isResponse(each)) void discardBody(each);
      throw responseError(env, what, part);
    }
    const problem = describeLazy(part as object) ?? describeUnfinished(part as object);
    if (problem !== undefined) throw notDone(what, problem);
  }
  return result;
}

/**
 * Like {@link checkOutcome}, but first awaits an array of thenables, such as lazy postgres.js queries or the result of
 * `map(async …)`. Pass the awaited result of the callback.
 */
export function awaitOutcome<T>(env: EngineEnv, what: string, result: T): T | Promise<T> {
  return isPending(result) ? (checkSettled(env, what, result) as Promise<T>) : checkOutcome(env, what, result);
}

const checkSettled = (env: EngineEnv, what: string, list: readonly unknown[]): Promise<unknown> =>
  settleAll(list).then((values) => checkOutcome(env, what, values));

/**
 * For the callback of a lock, whose result belongs to the caller. Only work that would run after the release matters:
 * lazy work is refused, and an array of promises is returned once they have settled.
 */
export function awaitUnderLock<T>(result: T): T | Promise<T> {
  if (!isObject(result)) return result;
  const problem = describeLazy(result as object);
  if (problem !== undefined) throw notDone('the callback of a lock', problem);
  if (!isPending(result)) return result;
  const started = result.map((each) => (isThenable(each) ? Promise.resolve(each) : each));
  return Promise.allSettled(started).then(() => started as T);
}

/** The outcome is unknown, because the callback may have had other effects before it returned. */
export const notDone = (what: string, problem: string): EngineError =>
  new EngineError('invalid-argument', `${what} returned ${problem}`, { outcome: 'unknown' });

/** Frees the connection of a response. Never rejects: the body may already have been read, or be a Node.js stream. */
export async function discardBody({ body }: { readonly body?: unknown }): Promise<void> {
  const stream = body as { destroy?(): void; cancel(): Promise<void> } | null | undefined;
  try {
    if (stream?.destroy === undefined) await stream?.cancel();
    else stream.destroy();
  } catch {}
}

interface FetchResponse {
  readonly status: number;
  readonly body?: unknown;
}

const isObject = (value: unknown): boolean =>
  typeof value === 'object' ? value !== null : typeof value === 'function';
const hasMethod = (value: unknown, name: string): boolean => typeof fieldOf(value, name) === 'function';
const isThenable = (value: unknown): boolean => typeof value === 'object' && hasMethod(value, 'then');
const isPending = (result: unknown): result is unknown[] => Array.isArray(result) && result.some(isThenable);

/** Checks the shape, since `fetch` has many implementations. */
const isResponse = (value: unknown): value is FetchResponse =>
  typeof fieldOf(value, 'ok') === 'boolean' && hasMethod(value, 'json');
const isFailedResponse = (value: unknown): value is FetchResponse => isResponse(value) && !fieldOf(value, 'ok');

function responseError({ clock }: EngineEnv, what: string, response: FetchResponse): EngineError {
  const delayMs = retryAfterMs(response, () => clock.wall());
  const details = delayMs === undefined ? {} : { retryAfterMs: delayMs };
  return new FailedResponse('unavailable', `${what} returned a Response with status ${response.status}`, details);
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

/** Recognises work that runs only when its result is consumed. */
function describeLazy(result: object): string | undefined {
  if (hasMethod(result, 'subscribe') && hasMethod(result, 'pipe'))
    return 'an Observable that is never subscribed to: return lastValueFrom() of it';
  if (isEffect(result)) return 'an Effect that is never run: return Effect.runPromise() of it';
  if (hasMethod(result, 'next') && /\[object (Async)?Generator]/.test(Object.prototype.toString.call(result)))
    return 'a generator that is never iterated: use an async function';
  return undefined;
}

function describeUnfinished(result: object): string | undefined {
  if (typeof result === 'function') return 'a function that is never called: call it, or pass that function directly';
  if (fieldOf(result, 'exitCode') === null && fieldOf(result, 'signalCode') == null && hasMethod(result, 'kill'))
    return 'a child process that is still running: await its exit';
  return undefined;
}

const EFFECT_3 = Symbol.for('effect/Effect');
const EFFECT_4 = '~effect/Effect';

/** `Exit` and `Option` have the type markers of an Effect too, but have nothing left to run. */
function isEffect(result: object): boolean {
  if (!hasMethod(result, 'toJSON') || !(EFFECT_3 in result || EFFECT_4 in result)) return false;
  return fieldOf((result as object as { toJSON(): unknown }).toJSON(), '_id') === 'Effect';
}

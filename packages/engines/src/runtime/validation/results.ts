/** Work counts as done when it resolves. Some results say that it is not; no more than a warning, since an Observable may have been started, and a status be expected. */

const GENERATORS = new Set<unknown>(['Generator', 'AsyncGenerator']);

const warned = new Set<string>();

const isPending = (answer: unknown): answer is unknown[] =>
  Array.isArray(answer) &&
  answer.some((each) => typeof each === 'object' && each !== null && typeof partOf(each, 'then') === 'function');

/** Users of postgres.js give a list of queries, none of which is sent before it is awaited; others what `map` has made of an async function. */
export function awaitAll<T>(answer: T): T | Promise<T> {
  return isPending(answer) ? (allEnded(answer) as Promise<T>) : answer;
}

/** Rejects with the first failure, but not before all have ended: else they would go on beside the next attempt, or after they were undone. */
async function allEnded(list: readonly unknown[]): Promise<unknown[]> {
  // A query may be sent each time that it is awaited.
  const begun = list.map((each) => Promise.resolve(each));
  const all = Promise.all(begun);
  await Promise.allSettled([all, ...begun]);
  return all;
}

/** What the work of a lock gives. It is not awaited: a list is also how one hands a promise out, which may need the lock. */
export function checkLockResult<T>(result: T): T {
  if (GENERATORS.has(partOf(Object(result), Symbol.toStringTag))) warnIfUnfinished('the callback of a lock', result);
  if (!isPending(result) || warned.has('list')) return result;
  warned.add('list');
  const message = 'a lock was released, but its callback returned an array of promises: return Promise.all() of it';
  globalThis.process?.emitWarning?.(message, { code: 'QUORATE_UNDONE' });
  return result;
}

/** Once for each `what` and doubt, of which there are few. */
export function warnIfUnfinished(what: string, result: unknown, isSagaStep: boolean = false): void {
  if (Object(result) !== result) return;
  const doubt = doubtAbout(result as object, isSagaStep);
  if (doubt === undefined || warned.has(what + doubt)) return;
  warned.add(what + doubt);
  globalThis.process?.emitWarning?.(`${what} counts as completed, but returned ${doubt}`, { code: 'QUORATE_UNDONE' });
}

function doubtAbout(result: object, isSagaStep: boolean): string | undefined {
  if (typeof result === 'function') return 'a function that is never called: call it, or pass that function directly';
  const [subscribe, pipe, status] = ['subscribe', 'pipe', 'status'].map((name) => partOf(result, name));
  if (typeof subscribe === 'function' && typeof pipe === 'function')
    return 'an Observable that is never subscribed to: return lastValueFrom() of it';
  if (isEffect(result)) return 'an Effect that is never run: return Effect.runPromise() of it';
  if (GENERATORS.has(partOf(result, Symbol.toStringTag)))
    return 'a generator that is never iterated: use an async function';
  if (partOf(result, 'exitCode') === null && typeof partOf(result, 'kill') === 'function')
    return 'a child process that is still running: await its exit';
  if (isSagaStep && ['compensated', 'stuck'].includes(partOf(result, 'kind') as string))
    return 'a saga that was compensated or is stuck: throw a SagaRefusal unless it has completed';
  if (isFailedResponse(result)) return `a Response with status ${status}: throw unless it is ok`;
  return undefined;
}

/** Whether `result` is a fetch `Response` that is not `ok`. Checks the shape, since `fetch` has many implementations. */
export function isFailedResponse(result: unknown): result is { readonly status: number; readonly body?: unknown } {
  return partOf(Object(result), 'ok') === false && typeof partOf(Object(result), 'json') === 'function';
}

/** By the marks of versions 3 and 4. An `Exit` and an `Option` have them too, and nothing left to run. */
function isEffect(result: object): boolean {
  const isMarked = [Symbol.for('effect/Effect'), '~effect/Effect'].some((mark) => mark in result);
  return isMarked && (result as { toJSON?(): { _id?: unknown } }).toJSON?.()?._id === 'Effect';
}

/** Some objects throw at what they do not have. */
function partOf(result: object, name: PropertyKey): unknown {
  try {
    return Reflect.get(result, name);
  } catch {
    return undefined;
  }
}

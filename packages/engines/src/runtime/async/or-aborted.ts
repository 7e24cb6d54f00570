import { offAbort, onAbort } from '@quorate/patterns/base';

type Listener = (result: PromiseSettledResult<unknown>) => void;

/**
 * A callback passed to `then` cannot be removed, and a promise may stay pending for hours while callers come and go.
 * So each promise gets one callback, which notifies a set of removable listeners.
 */
const listenersByPromise = new WeakMap<Promise<unknown>, Set<Listener>>();

function listenersOf(promise: Promise<unknown>): Set<Listener> {
  const known = listenersByPromise.get(promise);
  if (known !== undefined) return known;
  const listeners = new Set<Listener>();
  listenersByPromise.set(promise, listeners);
  const notify: Listener = (result) => {
    listenersByPromise.delete(promise);
    for (const listener of listeners) listener(result);
  };
  promise.then(
    (value) => notify({ status: 'fulfilled', value }),
    (reason: unknown) => notify({ status: 'rejected', reason }),
  );
  return listeners;
}

/** Settles like `promise`, or rejects with the reason of `signal` if that aborts first. */
export function orAborted<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return promise;
  return new Promise<T>((resolve, reject) => {
    const listeners = listenersOf(promise);
    const abort = { handleEvent: () => settle({ status: 'rejected', reason: signal.reason }) };
    const settle: Listener = (result) => {
      listeners.delete(settle);
      offAbort(signal, abort);
      if (result.status === 'fulfilled') resolve(result.value as T);
      else reject(result.reason);
    };
    listeners.add(settle);
    if (signal.aborted) abort.handleEvent();
    else onAbort(signal, abort);
  });
}

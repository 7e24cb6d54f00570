import { objectionToNames, offAbort, onAbort, shownValue } from '@quorate/patterns/base';
import { KvError } from './store.ts';

export const invalid = (message: string): KvError => new KvError('invalid-argument', message);

export const abortError = (signal: AbortSignal): KvError =>
  new KvError('aborted', 'the call was aborted', { cause: signal.reason });

/** Throws `too-large` if `actual` exceeds `limit`. */
export function checkLimit(what: string, actual: number, limit: number): void {
  if (actual > limit) throw new KvError('too-large', `${what} is ${actual}, which exceeds the limit of ${limit}`);
}

export function checkPositiveInteger(name: string, value: number): number {
  if (Number.isSafeInteger(value) && value > 0) return value;
  throw invalid(`${name} must be a positive integer, not ${shownValue(value)}`);
}

/** Refuses unknown options, and a `signal` that is not one. */
export function checkOptions(call: string, options: object | undefined, known: readonly string[]): void {
  if (options === undefined) return;
  if (typeof options !== 'object' || options === null)
    throw invalid(`the options of ${call}() must be an object, not ${shownValue(options)}`);
  const objection = objectionToNames(Object.keys(options), known);
  if (objection !== undefined) throw invalid(`options of ${call}(): ${objection}`);
  const { signal } = options as { signal?: AbortSignal };
  if (signal !== undefined && typeof signal?.aborted !== 'boolean')
    throw invalid(`signal must be an AbortSignal, not ${shownValue(signal)}`);
}

/** Starts a read, and rejects as soon as `signal` aborts. The read continues, since other callers may share it. */
export function unlessAborted<T>(signal: AbortSignal | undefined, read: () => Promise<T>): Promise<T> {
  if (signal === undefined) return read();
  return new Promise((resolve, reject) => {
    if (signal.aborted) throw abortError(signal);
    const result = read();
    const listener = { handleEvent: () => reject(abortError(signal)) };
    onAbort(signal, listener);
    result.then(resolve, reject).finally(() => offAbort(signal, listener));
  });
}

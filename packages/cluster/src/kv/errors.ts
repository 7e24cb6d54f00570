import { hintFor, objectionToNames, offAbort, onAbort, shownValue } from '@quorate/patterns/base';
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

/** Ignoring one of these would keep a value forever, or write it outside a transaction. */
const CONSEQUENTIAL = /^(ttl|expir|tx$)/i;

/**
 * Returns the known options of a call that Deno KV has too. Libraries pass their own options on to these calls, so an
 * unknown name is refused only if it looks like a misspelling, an expiry or a transaction. As in Deno, null counts as not set.
 */
export function denoOptions<O extends object>(
  call: string,
  options: O | undefined,
  known: readonly string[],
): Partial<O> {
  if (typeof options !== 'object' || options === null) return {};
  const isMistake = (name: string): boolean =>
    hintFor(name, known) !== '' ||
    (CONSEQUENTIAL.test(name) && call === 'set' && options[name as keyof O] !== undefined);
  const misspelt = Object.keys(options).filter((name) => !known.includes(name) && isMistake(name));
  if (misspelt.length > 0) throw invalid(`options of ${call}(): ${objectionToNames(misspelt, known)}`);
  const read: Record<string, unknown> = {};
  for (const name of known) read[name] = options[name as keyof O] ?? undefined;
  checkSignal(read['signal']);
  return read as Partial<O>;
}

function checkSignal(signal: unknown): void {
  if (signal !== undefined && typeof (signal as AbortSignal | null)?.aborted !== 'boolean')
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

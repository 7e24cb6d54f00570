/** Option validation. Errors use the caller's names: `retry: attemptsMax must be an integer >= 1, not 0`. */
import { objectionToNames } from '@quorate/patterns/base';

/** Returns undefined for a valid value, and otherwise a description of what is expected. */
type Rule = (value: unknown) => string | undefined;

/** One rule per option. An option without a rule is rejected as unknown. */
export type Rules<O> = { readonly [K in keyof Required<O>]: Rule };

/**
 * Throws a `TypeError` for an invalid value or an unknown option, suggesting the closest known name. Options that are
 * `undefined` are skipped. `functionName` is the function name that starts the message.
 */
export function checkOptions<O extends object>(functionName: string, options: O, rules: Rules<O>): void {
  if (typeof options !== 'object' || options === null)
    throw new TypeError(`${functionName}: options must be an object, not ${describeValue(options)}`);
  for (const name in options) {
    const value: unknown = options[name];
    // Skip inherited properties, so that an `AbortController` can be passed as `{ signal }`.
    if (value === undefined || !Object.hasOwn(options, name)) continue;
    if (!Object.hasOwn(rules, name))
      throw new TypeError(`${functionName}: ${objectionToNames(Object.keys(options), Object.keys(rules))}`);
    const expected = rules[name](value);
    if (expected !== undefined)
      throw new TypeError(`${functionName}: ${name} must be ${expected}, not ${describeValue(value)}`);
  }
}

/** Throws a `TypeError` unless the argument `name` is a function. */
export function checkFunction(functionName: string, name: string, value: unknown): void {
  if (typeof value === 'function') return;
  const isPromise = typeof (value as { readonly then?: unknown } | null | undefined)?.then === 'function';
  // A common mistake is `retry(fetch(url))`: the call has already started and cannot be repeated.
  const what = isPromise ? 'a promise; wrap the call in () =>' : describeValue(value);
  throw new TypeError(`${functionName}: ${name} must be a function, not ${what}`);
}

function describeValue(value: unknown): string {
  if (typeof value === 'string') return `'${value}'`;
  if (Array.isArray(value)) return 'an array';
  return typeof value === 'object' && value !== null ? 'an object' : String(value);
}

/** Accepts `Infinity`, which means no limit. */
export function count(value: unknown): string | undefined {
  return typeof value === 'number' && value >= 1 && Math.floor(value) === value ? undefined : 'an integer >= 1';
}

export function countOrNone(value: unknown): string | undefined {
  return value === 0 || count(value) === undefined ? undefined : 'an integer >= 0';
}

/** Accepts `Infinity`, which means no limit. */
export function duration(value: unknown): string | undefined {
  return typeof value === 'number' && value >= 0 ? undefined : 'a number of milliseconds >= 0';
}

export function positive(value: unknown): string | undefined {
  return typeof value === 'number' && value > 0 ? undefined : 'a number > 0';
}

export function fraction(value: unknown): string | undefined {
  return typeof value === 'number' && value > 0 && value <= 1 ? undefined : 'a number > 0 and <= 1';
}

export function callable(value: unknown): string | undefined {
  return typeof value === 'function' ? undefined : 'a function';
}

export function text(value: unknown): string | undefined {
  return typeof value === 'string' ? undefined : 'a string';
}

/** Checks the shape, because the signal may come from another realm or a polyfill. */
export function abortSignal(value: unknown): string | undefined {
  const signal = value as Partial<AbortSignal> | null;
  return typeof signal?.aborted === 'boolean' && signal.addEventListener !== undefined ? undefined : 'an AbortSignal';
}

export function runtime(value: unknown): string | undefined {
  const env = value as { readonly clock?: unknown; readonly timers?: unknown; readonly random?: unknown } | null;
  return env?.clock && env.timers && env.random ? undefined : 'an object with clock, timers and random';
}

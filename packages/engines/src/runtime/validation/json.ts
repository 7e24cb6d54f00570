/** Serialises values as JSON, and detects parts that would silently become `{}`, such as a `Map` or a promise. */
import { invalid, shown } from '../errors/engine-error.ts';
import type { Warnings } from '../warnings.ts';

/** Serialises a value. Throws `invalid-argument` if it has no JSON form, as `undefined` does. */
export function jsonOf(what: string, value: unknown): string {
  let text: string | undefined;
  let cause: unknown;
  try {
    text = JSON.stringify(value);
  } catch (error) {
    cause = error;
  }
  if (text !== undefined) return text;
  const why = cause instanceof Error ? `: ${cause.message}` : `, not ${shown(value)}`;
  throw invalid(`${what} must be JSON-serialisable${why}`);
}

/**
 * Describes the first part of `value` whose contents are missing from `text`, its JSON. Dates and instances of the
 * application's classes are accepted.
 */
export function lossIn(what: string, value: unknown, text: string): string | undefined {
  const found = text.includes('{}') ? partOf(value, isEmptied) : undefined;
  if (found === undefined) return undefined;
  const where = found.path === '' ? what : `${found.path.replace(/^\./, '')} in ${what}`;
  const advice = found.part instanceof Promise ? 'await it' : 'use an object, an array or a string';
  return `${where} is a ${kindOf(found.part)}, which JSON serialises as {}: ${advice}`;
}

/** Finds the first matching part in serialisation order, with its path. `given` must not be circular. */
export function partOf(
  given: unknown,
  matches: (part: unknown) => boolean,
  key: string = '',
): { readonly part: unknown; readonly path: string } | undefined {
  const value = asWritten(given, key);
  if (matches(value)) return { part: value, path: '' };
  if (typeof value !== 'object' || value === null) return undefined;
  for (const [name, each] of Object.entries(value)) {
    const found = partOf(each, matches, name);
    if (found !== undefined) return { ...found, path: (Array.isArray(value) ? `[${name}]` : `.${name}`) + found.path };
  }
  return undefined;
}

/**
 * Applies `toJSON`. Returns undefined for a Buffer, which is too long to search, and if a second call of `toJSON`
 * throws.
 */
function asWritten(value: unknown, key: string): unknown {
  const toJSON = (value as { toJSON?: unknown } | null | undefined)?.toJSON;
  if (typeof toJSON !== 'function') return value;
  try {
    return ArrayBuffer.isView(value) ? undefined : toJSON.call(value, key);
  } catch {
    return undefined;
  }
}

const EMPTIED = new Set(['Map', 'Set', 'RegExp', 'Promise', 'ArrayBuffer', 'Blob', 'Headers', 'URLSearchParams']);

const kindOf = (value: unknown): string => Object.prototype.toString.call(value).slice('[object '.length, -1);

/**
 * Also matches files, forms, streams and iterators. Errors are exempt, so that reporting one cannot fail. So are fetch
 * responses, which callbacks often return incidentally.
 */
function isEmptied(value: unknown): boolean {
  if (typeof value !== 'object' || (ArrayBuffer.isView(value) && 'length' in value)) return false;
  const kind = kindOf(value);
  if (['Object', 'Array', 'Error', 'DOMException', 'Response'].includes(kind)) return false;
  return EMPTIED.has(kind) || JSON.stringify(value) === '{}';
}

/** Warns once per `scope` if a result loses data. This is not an error, because the work has already run. */
export function warnOfLoss(warnings: Warnings, scope: object, what: string, value: unknown, text: string): void {
  const loss = lossIn(what, value, text);
  if (loss !== undefined) warnings.once('QUORATE_JSON', loss, { key: 'lossy result', scope });
}

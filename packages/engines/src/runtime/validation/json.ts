/** Values are kept as JSON, which makes `{}` of a `Map` or a promise without a word. */
import { invalid, shown } from '../errors/engine-error.ts';

/** The value as JSON. `undefined` is none. */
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

/** Says which part of `value` is empty in `text`, its JSON, for having no properties. Dates, and objects of the application's classes, are kept as they say. */
export function lossIn(what: string, value: unknown, text: string): string | undefined {
  const found = text.includes('{}') ? partOf(value, isEmptied) : undefined;
  if (found === undefined) return undefined;
  const where = found.path === '' ? what : `${found.path.replace(/^\./, '')} in ${what}`;
  const advice = found.part instanceof Promise ? 'await it' : 'use an object, an array or a string';
  return `${where} is a ${kindOf(found.part)}, which JSON serialises as {}: ${advice}`;
}

/** The first part that `matches`, as JSON comes to them, and the way to it. `value` has been written as JSON, so it has no circle. */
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

/** Undefined for a Buffer, which is a long list of numbers, and where `toJSON` bears no second call. */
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

/** Also files, forms, streams and iterators. Not errors: who reports one must not get another for it. Nor the response with which much work ends. */
function isEmptied(value: unknown): boolean {
  if (typeof value !== 'object' || (ArrayBuffer.isView(value) && 'length' in value)) return false;
  const kind = kindOf(value);
  if (['Object', 'Array', 'Error', 'DOMException', 'Response'].includes(kind)) return false;
  return EMPTIED.has(kind) || JSON.stringify(value) === '{}';
}

const warned = new WeakSet<object>();

/** For what work gives: that has been done, and often nobody reads the part that is lost. So it is a warning, one for each `owner`. */
export function warnOfLoss(owner: object, what: string, value: unknown, text: string): void {
  const loss = warned.has(owner) ? undefined : lossIn(what, value, text);
  if (loss === undefined) return;
  warned.add(owner);
  globalThis.process?.emitWarning?.(loss, { code: 'QUORATE_JSON' });
}

/** What work gives, as JSON. */
export function checkResult(owner: object, what: string, value: unknown): string {
  const text = jsonOf(what, value);
  warnOfLoss(owner, what, value, text);
  return text;
}

/** Where others read what work gives. */
export function warnOfResponse(owner: object, value: unknown): void {
  if (kindOf(value) !== 'Response' || warned.has(owner)) return;
  warned.add(owner);
  const message =
    'the cache loader returned a Response, which other instances receive as {}: throw unless it is ok, and return its json()';
  globalThis.process?.emitWarning?.(message, { code: 'QUORATE_JSON' });
}

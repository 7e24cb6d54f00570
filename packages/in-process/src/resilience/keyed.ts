/** Converts user-supplied keys to `Map` keys. Primitives are used as they are, and objects are compared by content. */
import { isPlain } from '@quorate/patterns/base';

/** Extracts the content of built-in types. Indexed by `Symbol.toStringTag`, which works across realms and polyfills. */
const CONTENT_OF: { readonly [kind: string]: (key: never) => unknown } = {
  URLSearchParams: String,
  Headers: (headers: Headers) => [...headers],
  Request: contentOfRequest,
  ArrayBuffer: (buffer: ArrayBuffer) => new Uint8Array(buffer).join(),
};
/** A key that is nested deeper than this is assumed to be circular. */
const DEPTH_MAX = 100;
const ADVICE = 'use strings, numbers, arrays or plain objects';

/** Adds a call signature without arguments when the key type allows `undefined`. */
export type WithoutKey<K, T> = undefined extends K ? () => Promise<T> : unknown;

/**
 * Returns the `Map` key for `key`. Throws a `TypeError` if its content cannot be read, because two keys that were
 * mistaken for one would share their results.
 */
export function keyOf(functionName: string, key: unknown): unknown {
  // The NUL prefix keeps a serialised object from colliding with an ordinary string key.
  return typeof key === 'object' && key !== null ? `\0${textOf(functionName, key, 0)}` : key;
}

function textOf(functionName: string, value: unknown, depth: number): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value === 'bigint') return `${value}n`;
  if (typeof value === 'function' || typeof value === 'symbol')
    throw incomparableKey(functionName, `contains a ${typeof value}`);
  if (typeof value !== 'object' || value === null) return String(value);
  if (depth > DEPTH_MAX) throw incomparableKey(functionName, 'contains a circular reference');
  if (Array.isArray(value)) return `[${Array.from(value, (one) => textOf(functionName, one, depth + 1)).join()}]`;
  // An object with `toJSON` defines its own content.
  return isPlain(value) && typeof value['toJSON'] !== 'function'
    ? textOfFields(functionName, value, depth)
    : textOfKind(functionName, value, depth);
}

/** Serialises a plain object. Property order is ignored, and so are properties that are `undefined`. */
function textOfFields(functionName: string, fields: Readonly<Record<string, unknown>>, depth: number): string {
  let text = '{';
  for (const name of Object.keys(fields).sort())
    if (fields[name] !== undefined) text += `${JSON.stringify(name)}:${textOf(functionName, fields[name], depth + 1)},`;
  return `${text}}`;
}

/**
 * Serialises a class instance. Dates, URLs and database ids have `toJSON`. An instance of an unknown class without it
 * may have private state, so it is rejected.
 */
function textOfKind(functionName: string, value: object, depth: number): string {
  const kind = Object.prototype.toString.call(value).slice('[object '.length, -1);
  if (ArrayBuffer.isView(value) && 'join' in value) return `${kind}(${(value as Uint8Array).join()})`;
  const name = (value.constructor as { readonly name?: unknown } | undefined)?.name ?? kind;
  const content = Object.hasOwn(CONTENT_OF, kind) ? CONTENT_OF[kind]!(value as never) : contentAsJson(value);
  if (content === undefined) throw incomparableKey(functionName, depth === 0 ? `is a ${name}` : `contains a ${name}`);
  return `${name}(${textOf(functionName, content, depth + 1)})`;
}

function contentAsJson(value: object): unknown {
  const { toJSON } = value as { readonly toJSON?: unknown };
  return typeof toJSON === 'function' ? toJSON.call(value) : undefined;
}

/** The content of a `Request`, or undefined if it has a body, which can be read only once and asynchronously. */
function contentOfRequest({ method, url, headers, body, redirect, credentials }: Request): unknown {
  const hasNone = body === null || method === 'GET' || method === 'HEAD';
  return hasNone ? [method, url, [...headers], redirect, credentials] : undefined;
}

function incomparableKey(functionName: string, what: string): TypeError {
  return new TypeError(`${functionName}: the key ${what}, so it cannot be compared with other keys; ${ADVICE}`);
}

import { isBytes, objectionToOptions } from '@quorate/patterns/base';
import { describeValue, invalidArgument } from './arguments.ts';

/** A key or value. Strings are encoded as UTF-8. */
export type Bytes = string | Uint8Array;

/**
 * One key, all keys that start with `prefix`, or all keys from `from` up to but excluding `to` (default: no upper
 * bound).
 */
export type Keys = Bytes | { readonly prefix: Bytes } | { readonly from: Bytes; readonly to?: Bytes };

const BOUNDS = { from: true, to: true } as const;
const encoder: TextEncoder = new TextEncoder();
/** Keeps a leading byte-order mark, which is a valid start of a name or value. */
const decoder: TextDecoder = new TextDecoder('utf-8', { ignoreBOM: true });
const EMPTY: Uint8Array = new Uint8Array(0);
/** A single zero byte. As `rangeEnd` it means "no upper bound", and as `key` it is the smallest possible key. */
const ZERO: Uint8Array = Uint8Array.of(0);
/**
 * Used as both `key` and `rangeEnd` to express an empty range. Unlike `EMPTY` and `ZERO`, it has no special meaning.
 */
const PAST_ZERO: Uint8Array = Uint8Array.of(0, 0);

/** Encodes a string as UTF-8. Returns a `Uint8Array` unchanged. */
export function toBytes(bytes: Bytes): Uint8Array {
  return bytesOf('the argument', bytes);
}

/** Like {@link toBytes}. `what` names the argument in the error. */
export function bytesOf(what: string, bytes: Bytes): Uint8Array {
  if (typeof bytes === 'string') return encoder.encode(bytes);
  if (isBytes(bytes)) return bytes;
  throw invalidArgument(`${what} must be text or bytes (a Uint8Array), not ${describeValue(bytes)}`);
}

/** Normalises a recipe's name to the form it has in keys, where a lone surrogate becomes U+FFFD. */
export function nameText(name: string): string {
  if (typeof name === 'string') return toText(encoder.encode(name));
  if (typeof name === 'number') return String(name);
  throw invalidArgument(`name must be text, not ${describeValue(name)}`);
}

/**
 * Decodes a key or value as UTF-8. Invalid sequences become U+FFFD.
 *
 * @example
 * const entry = await client.get('greeting');
 * if (entry) console.log(toText(entry.value));
 */
export function toText(bytes: Uint8Array): string {
  return decoder.decode(bytes);
}

/**
 * Returns the exclusive end of the range of keys that start with `prefix`, or `[0]` (no upper bound) if there is none.
 */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  for (let i = prefix.length - 1; i >= 0; i--) {
    if (prefix[i] === 0xff) continue;
    // Copies explicitly, because `Buffer.slice` returns a view.
    const end = new Uint8Array(prefix.subarray(0, i + 1));
    end[i] = prefix[i]! + 1;
    return end;
  }
  return ZERO;
}

/** Converts to the `key` and `rangeEnd` of a request. An empty `rangeEnd` selects a single key. */
export function toRange(keys: Keys): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } {
  if (typeof keys === 'string' || isBytes(keys)) return { key: bytesOf('key', keys), rangeEnd: EMPTY };
  if (typeof keys !== 'object' || keys === null || !('prefix' in keys || 'from' in keys)) {
    const expected = 'a key, { prefix } or { from, to }';
    throw invalidArgument(`keys must be ${expected}, not ${describeValue(keys)}`);
  }
  const objection =
    'prefix' in keys ? objectionToOptions(keys, { prefix: true }) : objectionToOptions(keys, BOUNDS, ['to']);
  if (objection !== undefined) throw invalidArgument(`keys: ${objection}`);
  if ('prefix' in keys) {
    const prefix = bytesOf('prefix', keys.prefix);
    return prefix.length === 0 ? { key: ZERO, rangeEnd: ZERO } : { key: prefix, rangeEnd: prefixEnd(prefix) };
  }
  const from = bytesOf('from', keys.from);
  const key = from.length === 0 ? ZERO : from;
  if (keys.to === undefined) return { key, rangeEnd: ZERO };
  const to = bytesOf('to', keys.to);
  // No key sorts before these two bounds, but as `rangeEnd` they would mean "single key" and "no upper bound".
  if (to.length === 0 || (to.length === 1 && to[0] === 0)) return { key: PAST_ZERO, rangeEnd: PAST_ZERO };
  return { key, rangeEnd: to };
}

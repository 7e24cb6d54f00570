/** Compares values by content. Stored texts cannot be compared, because a codec may encode one value in many ways. */
import { fingerprintOf } from '../fingerprint.ts';
import { ACCEPTED, storedCopy } from './format.ts';
import { isTemporal, kindOf } from './kinds.ts';

/**
 * Whether two values would be stored alike, ignoring the order of keys. A `Date` or a `Temporal` value equals its ISO
 * string, which is how earlier releases stored it. Throws `invalid-argument` if one of them cannot be stored.
 */
export const isSameValue = (a: unknown, b: unknown): boolean => canonicalOf(a) === canonicalOf(b);

/** Returns a SHA-256 digest that is equal for two values exactly if `isSameValue` is true. It may be stored. */
export const digestOfValue = (value: unknown): string => fingerprintOf([canonicalOf(value)]);

const RULES = { ...ACCEPTED, dropsMethods: true };

const canonicalOf = (value: unknown): string => textOf(storedCopy('the value', value, RULES));

function textOf(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value === 'bigint') return `${value}n`;
  if (typeof value !== 'object' || value === null) return String(value);
  if (Array.isArray(value)) return `[${value.map(textOf)}]`;
  const kind = kindOf(value);
  if (kind === 'Date' || isTemporal(kind)) return JSON.stringify(value);
  if (kind === 'Map' || kind === 'Set') return `${kind}(${Array.from(value as Set<unknown>, textOf).sort()})`;
  // A stored copy has a buffer of its own, except for a Buffer.
  if (kind === 'Uint8Array') return `${kind}(${fingerprintOf([value])})`;
  if (ArrayBuffer.isView(value)) return `${kind}(${fingerprintOf([new Uint8Array(value.buffer)])})`;
  if (kind === 'ArrayBuffer') return `${kind}(${fingerprintOf([new Uint8Array(value as ArrayBuffer)])})`;
  if (kind !== 'Object') return `${kind}(${JSON.stringify(String(value))})`;
  const fields = Object.entries(value).map(([name, field]) => `${JSON.stringify(name)}:${textOf(field)}`);
  return `{${fields.sort()}}`;
}

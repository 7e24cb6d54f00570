/** Converts stored values to ordinary JSON, for receivers and people who do not know the stored format. */
import { ENCODED_TEXT, EncodedValue } from './codec.ts';
import { kindOf } from './kinds.ts';
import { isPlainJson } from './plain-json.ts';

/**
 * Like `JSON.stringify`, but loses no contents. A `bigint`, `NaN` and `Infinity` become strings, a `Set` and a typed
 * array become arrays, and a `Map` becomes an array of entries. A `Date` and a `Buffer` have their usual JSON form.
 */
export const toJsonText = (value: unknown, indent?: number): string =>
  JSON.stringify(value, isPlainJson(value, Number.POSITIVE_INFINITY) ? undefined : jsonFormOf, indent);

function jsonFormOf(_key: string, value: unknown): unknown {
  if (typeof value === 'bigint' || (typeof value === 'number' && !Number.isFinite(value))) return String(value);
  if (typeof value !== 'object' || value === null) return value;
  if (value instanceof EncodedValue) return ENCODED_TEXT;
  const kind = kindOf(value);
  if (kind === 'RegExp') return String(value);
  if (kind === 'Error') return { ...value, name: (value as Error).name, message: (value as Error).message };
  if (kind === 'ArrayBuffer') return [...new Uint8Array(value as ArrayBuffer)];
  if (value instanceof DataView) return [...new Uint8Array(value.buffer, value.byteOffset, value.byteLength)];
  return kind === 'Map' || kind === 'Set' || ArrayBuffer.isView(value) ? [...(value as Iterable<unknown>)] : value;
}

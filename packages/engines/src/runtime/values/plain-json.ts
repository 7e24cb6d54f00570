/** Recognises the values that `JSON.stringify` preserves. This is on the path of every stored value. */
import { isPlain } from '@quorate/patterns/base';
import { droppedOf } from './dropped.ts';

/** Well below the depth at which `structuredClone`, the serialisers or PostgreSQL run out of stack. */
export const DEPTH_MAX = 1000;

const NOT_PLAIN = -1;

/**
 * Whether `value` survives a JSON round trip, except for properties that are undefined. It also returns false, without
 * looking further, once the JSON is certain to be longer than `lengthMax`.
 */
export const isPlainJson = (value: unknown, lengthMax: number, depthMax: number = DEPTH_MAX): boolean =>
  lengthLeft(value, lengthMax, depthMax) >= 0;

export const isJsonNumber = (value: number): boolean => Number.isFinite(value) && !Object.is(value, -0);

function lengthLeft(value: unknown, length: number, depth: number): number {
  if (typeof value === 'string') return length - value.length - 2;
  if (typeof value === 'number') return isJsonNumber(value) ? length - 1 : NOT_PLAIN;
  if (typeof value === 'boolean' || value === null) return length - 4;
  if (typeof value !== 'object' || depth === 0) return NOT_PLAIN;
  if (typeof (value as { toJSON?: unknown }).toJSON === 'function') return NOT_PLAIN;
  if (droppedOf(value) !== undefined) return NOT_PLAIN;
  let left = length - 2;
  if (Array.isArray(value)) {
    // Of all prototypes, only `Array.prototype` is an array. A subclass may have methods.
    if (!Array.isArray(Object.getPrototypeOf(value))) return NOT_PLAIN;
    for (let index = 0; index < value.length && left >= 0; index++) left = lengthLeft(value[index], left, depth - 1);
    return left;
  }
  if (!isPlain(value)) return NOT_PLAIN;
  for (const name in value) {
    const field = (value as Record<string, unknown>)[name];
    if (field !== undefined) left = lengthLeft(field, left - name.length - 3, depth - 1);
    if (left < 0) return NOT_PLAIN;
  }
  return left;
}

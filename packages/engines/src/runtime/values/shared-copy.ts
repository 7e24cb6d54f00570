import { droppedOf, markDropped } from './dropped.ts';
import { storedCopy } from './format.ts';
import { isTemporal, kindOf } from './kinds.ts';

/**
 * Returns a value that this process keeps, in a form that one reader cannot change for the next. Objects and arrays are
 * frozen, and then shared. Freezing does not protect a `Date`, a `Map` or bytes, so those are copied, together with what
 * contains them.
 */
export function forReader<V>(value: V): V {
  if (typeof value !== 'object' || value === null || Object.isFrozen(value)) return value;
  const dropped = droppedOf(value);
  if (value instanceof Date && dropped === undefined) return new Date(value.getTime()) as V;
  const isArray = Array.isArray(value);
  const kind = isArray ? 'Object' : kindOf(value);
  if (isTemporal(kind)) return value;
  if (kind !== 'Object') return storedCopy('the value', value, { maxBytes: Number.POSITIVE_INFINITY }) as V;
  let result = value as Record<string, unknown>;
  for (const [name, part] of Object.entries(value)) {
    const own = forReader(part);
    if (Object.is(own, part)) continue;
    if (result === value) result = (isArray ? [...value] : { ...value }) as Record<string, unknown>;
    result[name] = own;
  }
  if (result !== value && dropped !== undefined) markDropped(result, dropped);
  return Object.freeze(result) as V;
}

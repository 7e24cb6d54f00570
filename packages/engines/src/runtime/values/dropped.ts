/**
 * The getters and hidden fields that the stored copy of an instance lacks. Reading one throws, because `undefined` would
 * pass for its value. They are not enumerable, so the copy can still be spread, compared and turned into JSON.
 */
import { isPlain } from '@quorate/patterns/base';
import { kindOf } from './kinds.ts';

/** The stored form: lists of names, each with the numbers of the objects that lack them. See `objectsIn`. */
export type DroppedMembers = readonly (readonly [names: readonly string[], objects: readonly number[]])[];

/** Registered, because a process may load several copies of the package. */
const DROPPED = Symbol.for('quorate.droppedMembers');

/** Promises and `JSON.stringify` read these of any object. */
const PROBED: readonly string[] = ['then', 'toJSON'];

export const droppedOf = (copy: object): readonly string[] | undefined =>
  DROPPED in copy ? (copy[DROPPED] as readonly string[]) : undefined;

/** Makes each of `names` throw when it is read, unless `copy` has such a member. Returns whether any does. */
export function markDropped(copy: object, names: readonly string[]): boolean {
  const missing = names.filter((name) => !(name in copy) && !PROBED.includes(name));
  if (missing.length === 0) return false;
  for (const name of missing) Object.defineProperty(copy, name, refusingProperty(name));
  Object.defineProperty(copy, DROPPED, { value: missing });
  return true;
}

const refusingProperty = (name: string): PropertyDescriptor => ({
  configurable: true,
  get(): never {
    throw new TypeError(
      `${name} was not stored with this value, because it was a getter or a hidden field of an instance: return plain data that contains it, or add toJSON() to the class`,
    );
  },
  set(this: object, value: unknown): void {
    Object.defineProperty(this, name, { value, configurable: true, enumerable: true, writable: true });
  },
});

/** Returns the stored form of the marks in a normalised value. */
export function droppedIn(value: unknown): DroppedMembers {
  const groups = new Map<string, [readonly string[], number[]]>();
  for (const [number, object] of objectsIn(value).entries()) {
    const names = droppedOf(object);
    if (names !== undefined) groups.getOrInsertComputed(JSON.stringify(names), () => [names, []])[1].push(number);
  }
  return [...groups.values()];
}

/** The inverse of `droppedIn`, for a value that has just been read. */
export function restoreDropped(value: unknown, dropped: DroppedMembers): void {
  const objects = objectsIn(value);
  for (const [names, numbers] of dropped) for (const number of numbers) markDropped(objects[number]!, names);
}

/** Lists each object before its parts. Fields come in the order of their names, which a `jsonb` column cannot change. */
function objectsIn(value: unknown, objects: object[] = []): object[] {
  if (typeof value !== 'object' || value === null) return objects;
  objects.push(value);
  for (const part of partsOf(value)) objectsIn(part, objects);
  return objects;
}

function partsOf(value: object): Iterable<unknown> {
  if (Array.isArray(value)) return value;
  if (isPlain(value)) {
    const names = Object.keys(value).sort();
    return names.map((name) => Reflect.get(value, name));
  }
  const kind = kindOf(value);
  if (kind === 'Map') return [...(value as Map<unknown, unknown>)].flat();
  return kind === 'Set' ? (value as Set<unknown>) : [];
}

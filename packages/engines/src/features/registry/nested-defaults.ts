/**
 * The defaults of a nested setting. A field that a stored value lacks is either new, or was left out on purpose, like an
 * entry of a table of overrides. The fields that the default had when the value was set tell the two apart.
 */
import { isPlain } from '@quorate/patterns/base';

/** The names of an object's fields, each with the names inside it. */
export interface Fields {
  readonly [name: string]: Fields;
}

export const fieldsOf = (value: unknown): Fields =>
  isPlain(value) ? Object.fromEntries(Object.entries(value).map(([name, field]) => [name, fieldsOf(field)])) : {};

/** Adds the fields of `defaults` that are neither in `value` nor among the `earlier` ones, at any depth. */
export function withNewFields(value: unknown, defaults: unknown, earlier: Fields): unknown {
  if (!isPlain(value) || !isPlain(defaults)) return value;
  const fields = new Map(Object.entries(value));
  for (const [name, field] of Object.entries(defaults)) {
    const inner = Object.hasOwn(Object(earlier), name) ? earlier[name] : undefined;
    if (fields.has(name)) fields.set(name, withNewFields(fields.get(name), field, inner ?? {}));
    else if (inner === undefined) fields.set(name, field);
  }
  return Object.fromEntries(fields);
}

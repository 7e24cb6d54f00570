/**
 * `T`, provided that `Handled` names all of its fields. Code that converts a value field by field takes this type, so
 * that the compiler reports a new field there, also an optional one.
 */
export type EveryField<T, Handled extends keyof T> = [keyof T] extends [Handled]
  ? T
  : T & { readonly [Field in Exclude<keyof T, Handled> as `handle the new field ${Field & string}`]: never };

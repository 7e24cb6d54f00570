/** The types of stored values. */

type Method = (...parameters: never[]) => unknown;
interface TemporalValue {
  readonly [Symbol.toStringTag]: `Temporal.${string}`;
}
type Leaf =
  | TemporalValue
  | string
  | number
  | boolean
  | bigint
  | null
  | undefined
  | Date
  | RegExp
  | ArrayBuffer
  | ArrayBufferView
  | URL;
/** Such a type is left as it is, which also ends the recursion for a type that contains itself. */
type Preserved =
  | Leaf
  | readonly Preserved[]
  | ReadonlyMap<Preserved, Preserved>
  | ReadonlySet<Preserved>
  | { readonly [key: string]: Preserved };

/**
 * The type of a value after it has been stored. Plain data, `Date`, `Temporal` values, `bigint`, `Buffer`, typed arrays,
 * `Map` and `Set` keep their types. An instance of a class loses its methods, or becomes the result of its `toJSON()`.
 * The type cannot tell a getter from a field, so reading one throws.
 */
export type StoredValue<T> = unknown extends T
  ? T
  : // biome-ignore lint/suspicious/noConfusingVoidType: the result of a callback that returns nothing
    T extends Preserved | void
    ? T
    : T extends { toJSON(): infer Json }
      ? T extends Error
        ? Error
        : StoredValue<Json>
      : T extends Method | symbol
        ? undefined
        : T extends readonly unknown[]
          ? { [Index in keyof T]: StoredValue<T[Index]> }
          : T extends ReadonlyMap<infer Key, infer Value>
            ? Map<StoredValue<Key>, StoredValue<Value>>
            : T extends ReadonlySet<infer Item>
              ? Set<StoredValue<Item>>
              : T extends Response
                ? Pick<Response, 'ok' | 'status'>
                : {
                    [Key in keyof T as Key extends symbol ? never : IsMethod<T[Key], never, Key>]: StoredValue<T[Key]>;
                  };

/** `any` extends everything, but is not a method. */
type IsMethod<T, Yes, No> = unknown extends T ? No : [T] extends [Method | symbol] ? Yes : No;

/** Makes it a type error to declare an input that changes when it is stored, such as a class with methods. */
export type StoredInput<I> = [StoredValue<I>] extends [I]
  ? unknown
  : { readonly 'the input is stored as plain data, so declare it as': StoredValue<I> };

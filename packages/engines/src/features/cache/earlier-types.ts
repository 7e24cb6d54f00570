/** Reads the cache entries of earlier releases, which stored JSON and a tree that says which parts to restore. */

/** A type name with its content, or the types of an object's properties. This is a stored format. */
export type Types = readonly [name: string, content?: unknown] | { readonly [property: string]: Types };

export interface TypedJson {
  readonly value?: unknown;
  readonly types?: Types | undefined;
}

const TYPED_ARRAYS = new Map<string, { from(numbers: number[]): unknown }>(
  [Int8Array, Uint8Array, Int16Array, Uint16Array, Int32Array, Uint32Array, Float32Array, Float64Array].map((type) => [
    type.name,
    type,
  ]),
);

/** Restores the types in freshly parsed JSON, which it modifies. A part of an unknown type stays as it is. */
export function restore({ value, types }: TypedJson): unknown {
  if (types === undefined) return value;
  if (!Array.isArray(types)) {
    const object = value as Record<string, unknown>;
    for (const [name, part] of Object.entries(types))
      if (Object.hasOwn(object, name)) object[name] = restore({ value: object[name], types: part as Types });
    return object;
  }
  const [name, content] = types as [string, unknown];
  switch (name) {
    case 'Date':
      // JSON has null for an invalid date.
      return new Date((value as string | null) ?? Number.NaN);
    case 'Number':
      return Number(content);
    case 'Buffer':
      return Buffer.from((value as { data: number[] }).data);
    case 'Map':
      return new Map(restore(content as TypedJson) as [unknown, unknown][]);
    case 'Set':
      return new Set(restore(content as TypedJson) as unknown[]);
    default:
      return TYPED_ARRAYS.get(name)?.from(Object.values(value as object)) ?? value;
  }
}

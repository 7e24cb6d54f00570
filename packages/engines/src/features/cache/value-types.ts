/**
 * Preserves the built-in types that JSON loses. A value is stored as ordinary JSON, which earlier releases can read,
 * together with a tree that says which of its parts to restore.
 */
import { jsonOf } from '../../runtime/validation/json.ts';

/** A type name with its content, or the types of an object's properties. This is a stored format. */
export type Types = readonly [name: string, content?: unknown] | { readonly [property: string]: Types };

export interface TypedJson {
  readonly value?: unknown;
  readonly types?: Types | undefined;
}

/** Receives each part that comes back only in its JSON form. */
export type OnLoss = (path: string, className: string) => void;

const TYPED_ARRAYS = new Map<string, { from(numbers: number[]): unknown }>(
  [Int8Array, Uint8Array, Int16Array, Uint16Array, Int32Array, Uint32Array, Float32Array, Float64Array].map((type) => [
    type.name,
    type,
  ]),
);

/** Returns a deep copy that equals what other instances read. Throws `invalid-argument` if JSON cannot represent it. */
export function storedCopy<V>(what: string, value: V, onLoss: OnLoss): V {
  // An undefined value means "not found", which is cached like any other.
  if (value === undefined) return value;
  const plain: unknown = JSON.parse(jsonOf(what, value));
  // Describe the types inside toJSON(), so that a Map which contains a cycle or a bigint is refused in the same way.
  const types = JSON.parse(jsonOf(what, { toJSON: () => typesOf(value, onLoss) ?? null })) as Types | null;
  return restore({ value: plain, types: types ?? undefined }) as V;
}

/** Returns undefined if JSON loses nothing. `value` must not contain a cycle. */
export function typesOf(value: unknown, onLoss: OnLoss = () => {}, path: string = ''): Types | undefined {
  if (typeof value === 'number') return Number.isFinite(value) ? undefined : ['Number', String(value)];
  if (typeof value !== 'object' || value === null) return undefined;
  // Unlike `instanceof`, this recognises objects from another realm, as in Jest.
  const kind = Object.prototype.toString.call(value).slice('[object '.length, -1);
  if (kind === 'Date') return [kind];
  if (globalThis.Buffer?.isBuffer(value)) return ['Buffer'];
  if (TYPED_ARRAYS.has(kind)) return [kind];
  const hasToJson = typeof (value as { toJSON?: unknown }).toJSON === 'function';
  if ((kind === 'Map' || kind === 'Set') && !hasToJson) {
    const items = [...(value as Iterable<unknown>)];
    return [kind, { value: items, types: typesOf(items, onLoss, path) } satisfies TypedJson];
  }
  if (hasToJson || (kind !== 'Array' && hasMethods(value))) onLoss(path, value.constructor?.name ?? kind);
  if (hasToJson) return undefined;
  const properties: [string, Types][] = [];
  for (const [name, part] of Object.entries(value)) {
    if (typeof part !== 'object' && (typeof part !== 'number' || Number.isFinite(part))) continue;
    const types = typesOf(part, onLoss, kind === 'Array' ? `${path}[${name}]` : `${path}.${name}`);
    if (types !== undefined) properties.push([name, types]);
  }
  return properties.length === 0 ? undefined : Object.fromEntries(properties);
}

/** Whether its class, other than `Object`, defines more than a constructor. The row classes of drivers often do not. */
function hasMethods(value: object): boolean {
  const prototype: object | null = Object.getPrototypeOf(value);
  return prototype !== null && Object.getPrototypeOf(prototype) !== null && Reflect.ownKeys(prototype).length > 1;
}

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

/**
 * Combinators that describe a binary format once, for both directions. Field and variant order is the format.
 *
 * `struct` builds its objects field by field, which is several times slower than a literal. The few types that every
 * transaction uses therefore have hand-written codecs.
 */
import { ByteReader, BytesError, ByteWriter } from '@quorate/patterns/base';

export interface Codec<T> {
  write(writer: ByteWriter, value: T): void;
  /** Throws `BytesError` for malformed input. */
  read(reader: ByteReader): T;
}

export type Fields<T> = { readonly [K in keyof T]-?: Codec<T[K]> };

export const uint: Codec<number> = { write: (writer, value) => writer.uint(value), read: (reader) => reader.uint() };
export const text: Codec<string> = { write: (writer, value) => writer.text(value), read: (reader) => reader.text() };
export const flag: Codec<boolean> = {
  write: (writer, value) => writer.boolean(value),
  read: (reader) => reader.boolean(),
};
/** A string with one byte per character. */
export const binary: Codec<string> = {
  write: (writer, value) => writer.binary(value),
  read: (reader) => reader.binary(),
};
/** Decodes to a view of the input. */
export const bytes: Codec<Uint8Array> = {
  write: (writer, value) => writer.bytes(value),
  read: (reader) => reader.bytes(),
};

export function list<T>(item: Codec<T>): Codec<readonly T[]> {
  return {
    write(writer, values) {
      writer.uint(values.length);
      for (let i = 0; i < values.length; i++) item.write(writer, values[i]!);
    },
    read(reader) {
      // Most lists have one or two items, and `push` would reserve room for many more.
      const values = new Array<T>(reader.count());
      for (let i = 0; i < values.length; i++) values[i] = item.read(reader);
      return values;
    },
  };
}

export function optional<T>(present: Codec<T>): Codec<T | undefined> {
  return {
    write(writer, value) {
      writer.boolean(value !== undefined);
      if (value !== undefined) present.write(writer, value);
    },
    read: (reader) => (reader.boolean() ? present.read(reader) : undefined),
  };
}

/** An optional field at the very end of a message. */
export function trailing<T>(present: Codec<T>): Codec<T | undefined> {
  return {
    write(writer, value) {
      if (value !== undefined) present.write(writer, value);
    },
    read: (reader) => (reader.remaining > 0 ? present.read(reader) : undefined),
  };
}

export function oneOf<const T extends string>(...names: readonly T[]): Codec<T> {
  return {
    write: (writer, value) => writer.uint(names.indexOf(value)),
    read: (reader) => names[reader.uint(names.length - 1)]!,
  };
}

export function struct<T extends object>(fields: Fields<T>): Codec<T> {
  return record(fields, undefined) as Codec<T>;
}

/** A discriminated union. A variant is encoded by its position, so only append to the table. */
export function union<T extends { readonly kind: string }>(
  variants: { readonly [V in T as V['kind']]: Fields<Omit<V, 'kind'>> },
): Codec<T> {
  const entries = Object.entries<object>(variants);
  const codecs = entries.map(([kind, fields]) => record(fields, kind) as Codec<T>);
  const codes = new Map(entries.map(([kind], code) => [kind, code]));
  return {
    write(writer, value) {
      const code = codes.get(value.kind)!;
      writer.u8(code);
      codecs[code]!.write(writer, value);
    },
    read(reader) {
      const code = reader.u8();
      const codec = codecs[code];
      if (codec === undefined) throw new BytesError(`variant ${code} is unknown`, reader.offset);
      return codec.read(reader);
    },
  };
}

function record(fields: object, kind: string | undefined): Codec<object> {
  const names = Object.keys(fields);
  const codecs = Object.values(fields) as Codec<unknown>[];
  return {
    write(writer, value: Record<string, unknown>) {
      for (let i = 0; i < names.length; i++) codecs[i]!.write(writer, value[names[i]!]);
    },
    read(reader) {
      const value: Record<string, unknown> = kind === undefined ? {} : { kind };
      for (let i = 0; i < names.length; i++) value[names[i]!] = codecs[i]!.read(reader);
      return value;
    },
  };
}

export function encode<T>(codec: Codec<T>, value: T, writer: ByteWriter = new ByteWriter()): Uint8Array {
  codec.write(writer, value);
  return writer.take();
}

/** Throws `BytesError` unless `input` is exactly one value. */
export function decode<T>(codec: Codec<T>, input: Uint8Array): T {
  const reader = new ByteReader(input);
  const value = codec.read(reader);
  reader.expectEnd();
  return value;
}

import { type BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { ProtobufError, Reader } from './reader.ts';
import { written } from './writer.ts';

/** How one protobuf type is read and written. */
export interface FieldType<V> {
  readonly kind: 'bytes' | 'string' | 'int' | 'uint' | 'uint32' | 'bool' | 'enum' | 'message';
  readonly wireType: WireType;
  /** The default value of an absent field. It is shared and must not be modified. */
  readonly absent: V;
  /** Reads the packed encoding of a repeated scalar, which is accepted in addition to `wireType`. */
  readonly readPacked?: (reader: Reader, values: V) => V;
  /**
   * True if `read` merges into the previous value, as repeated fields and embedded messages do. Otherwise `previous` is
   * undefined.
   */
  readonly gathers?: boolean;
  read(reader: Reader, previous: V): V;
  /** Writes the field, or nothing if `value` is the default. */
  write(writer: BinaryWriter, tag: number, value: V): void;
  readonly repeated?: boolean;
  readonly message?: () => MessageType<object>;
  /** For ids: converts between the internal number and the exact 64-bit value that clients see. */
  readonly exact?: { of(value: number): bigint; from(id: bigint): number };
  readonly names?: readonly string[];
}

export interface FieldSpec<V> {
  readonly number: number;
  readonly type: FieldType<V>;
  /** The name in the `.proto` file when it is not the snake_case form of the property. */
  readonly protoName: string | undefined;
  /** The name of the oneof that contains this field. Reading one field of a oneof clears the others. */
  readonly oneof: string | undefined;
}

/** One entry per property, in order of field numbers. */
type FieldTable<T> = { readonly [K in keyof T]-?: FieldSpec<T[K]> };

export interface Field {
  readonly name: string;
  readonly protoName: string;
  readonly number: number;
  readonly type: FieldType<unknown>;
  readonly oneof: string | undefined;
  readonly tag: number;
  /** The other properties of its oneof. */
  readonly siblings: readonly string[] | undefined;
}

/** A message's schema and codec. */
export interface MessageType<T> {
  readonly name: string;
  readonly fields: readonly Field[];
  /** Creates a message with every field at its default value. */
  create(): T;
  /**
   * Decodes a message that has at most `messagesMax` embedded messages. Its byte fields are views of `bytes`.
   *
   * @throws ProtobufError if the message is invalid.
   */
  decode(bytes: Uint8Array, messagesMax?: number): T;
  /** Reads fields up to the offset `end` into `target`. */
  readInto(reader: Reader, end: number, target: T): T;
  /** Writes the fields, without a length prefix. */
  write(writer: BinaryWriter, message: T): void;
  /** Returns the bytes that `write` would produce, in parts, if they are cached. */
  cachedParts?(message: T): readonly Uint8Array[] | undefined;
}

type Properties = Record<string, unknown>;

const snakeCase = (name: string): string => name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);

function fieldsOf(table: Record<string, FieldSpec<unknown>>): Field[] {
  const entries = Object.entries(table);
  return entries.map(([name, spec]) => ({
    name,
    protoName: spec.protoName ?? snakeCase(name),
    number: spec.number,
    type: spec.type,
    oneof: spec.oneof,
    tag: spec.number * 8 + spec.type.wireType,
    siblings: spec.oneof === undefined ? undefined : siblingsOf(name, spec.oneof, entries),
  }));
}

function siblingsOf(name: string, oneof: string, entries: [string, FieldSpec<unknown>][]): string[] {
  return entries.filter(([other, spec]) => other !== name && spec.oneof === oneof).map(([other]) => other);
}

/** Builds the codec of a message from its field table. */
export function message<T extends object>(name: string, table: FieldTable<T>): MessageType<T> {
  const fields = fieldsOf(table as Record<string, FieldSpec<unknown>>);
  const blank: Properties = {};
  const byNumber: (Field | undefined)[] = [];
  for (const field of fields) {
    blank[field.name] = field.type.absent;
    byNumber[field.number] = field;
  }
  const create = (): T => ({ ...blank }) as T;

  function readInto(reader: Reader, end: number, target: T): T {
    while (reader.pos < end) {
      const [number, wireType] = reader.tag();
      if (wireType === WireType.LengthDelimited) reader.checkLength(end);
      const field = byNumber[number];
      if (field === undefined) reader.skip(wireType, number);
      else readField(reader, name, field, wireType, target as Properties);
    }
    if (reader.pos > end) throw new ProtobufError(`${name} ends inside a field, at byte ${end}`);
    return target;
  }

  function decode(bytes: Uint8Array, messagesMax = Number.POSITIVE_INFINITY): T {
    try {
      return readInto(new Reader(bytes, messagesMax), bytes.length, create());
    } catch (error) {
      // The library reports malformed input with plain errors.
      throw error instanceof ProtobufError ? error : new ProtobufError((error as Error).message, { cause: error });
    }
  }

  function write(writer: BinaryWriter, value: T): void {
    for (const field of fields) field.type.write(writer, field.tag, (value as Properties)[field.name]);
  }

  return { name, fields, create, decode, readInto, write };
}

function readField(reader: Reader, owner: string, field: Field, wireType: WireType, target: Properties): void {
  const { name, type } = field;
  if (wireType === type.wireType) {
    // A dynamic property read is the most expensive step here, so skip it unless the field merges values.
    target[name] = type.read(reader, type.gathers ? target[name] : undefined);
    if (field.siblings !== undefined) for (const sibling of field.siblings) target[sibling] = undefined;
  } else if (wireType === WireType.LengthDelimited && type.readPacked !== undefined) {
    target[name] = type.readPacked(reader, target[name]);
  } else {
    throw new ProtobufError(
      `${owner}: field ${field.protoName} (${field.number}) has wire type ${wireType}, expected ${type.wireType}`,
    );
  }
}

/** Encodes a message, without a length prefix. */
export function encode<T>(type: MessageType<T>, value: T): Buffer {
  return written((writer) => type.write(writer, value));
}

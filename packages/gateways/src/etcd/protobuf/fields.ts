/**
 * Field constructors for message tables, such as `{ key: bytes(1), limit: int64(3), prevKv: embedded(2, KeyValue) }`.
 */
import { type BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import type { FieldSpec, FieldType, MessageType } from './message.ts';
import { ProtobufError, type Reader } from './reader.ts';
import { writeNumber } from './writer.ts';

/** The type of a single value. */
export interface ElementType<V> extends FieldType<V> {
  /** Writes the value without its tag, even if it is the default. */
  writeValue(writer: BinaryWriter, value: V): void;
}

/** Completes the type of an integer, which is omitted if it is 0. */
export function integerType(
  type: Pick<ElementType<number>, 'kind' | 'read' | 'writeValue' | 'exact' | 'names'>,
): ElementType<number> {
  const { writeValue } = type;
  return {
    ...type,
    wireType: WireType.Varint,
    absent: 0,
    write: (writer, tag, value) => value !== 0 && writeValue(writer.uint32(tag), value),
  };
}

const INT = integerType({ kind: 'int', read: (reader) => reader.number('int64'), writeValue: writeNumber });
const UINT = integerType({ kind: 'uint', read: (reader) => reader.number('uint64'), writeValue: writeNumber });
const UINT32 = integerType({ kind: 'uint32', read: (reader) => reader.uint32(), writeValue: writeNumber });
const BOOL: FieldType<boolean> = {
  kind: 'bool',
  wireType: WireType.Varint,
  absent: false,
  read: (reader) => reader.bool(),
  write: (writer, tag, value) => value && writer.uint32(tag).bool(value),
};
const BYTES: ElementType<Uint8Array> = {
  kind: 'bytes',
  wireType: WireType.LengthDelimited,
  absent: Buffer.alloc(0),
  read: (reader) => reader.bytes(),
  writeValue: (writer, value) => writer.bytes(value),
  write: (writer, tag, value) => value.length > 0 && writer.uint32(tag).bytes(value),
};
const STRING: ElementType<string> = {
  kind: 'string',
  wireType: WireType.LengthDelimited,
  absent: '',
  read: (reader) => reader.string(),
  writeValue: (writer, value) => writer.string(value),
  write: (writer, tag, value) => value !== '' && writer.uint32(tag).string(value),
};

export function spec<V>(number: number, type: FieldType<V>, protoName?: string, oneof?: string): FieldSpec<V> {
  return { number, type, protoName, oneof };
}

export const int64 = (number: number, protoName?: string): FieldSpec<number> => spec(number, INT, protoName);
export const uint64 = (number: number, protoName?: string): FieldSpec<number> => spec(number, UINT, protoName);
export const uint32 = (number: number, protoName?: string): FieldSpec<number> => spec(number, UINT32, protoName);
export const bool = (number: number, protoName?: string): FieldSpec<boolean> => spec(number, BOOL, protoName);
export const bytes = (number: number, protoName?: string): FieldSpec<Uint8Array> => spec(number, BYTES, protoName);
export const string = (number: number, protoName?: string): FieldSpec<string> => spec(number, STRING, protoName);

/** `names[i]` is the name of value i in the `.proto` file. Values without a name pass through as numbers. */
export const enumeration = (number: number, names: readonly string[], protoName?: string): FieldSpec<number> =>
  spec(number, { ...INT, kind: 'enum', names }, protoName);

/** A message type, or a function that returns one that is declared later in its file. */
type MessageOf<T> = MessageType<T> | (() => MessageType<T>);

function embeddedType<T extends object>(of: MessageOf<T>): ElementType<T | undefined> {
  const type = typeof of === 'function' ? of : () => of;
  const writeValue = (writer: BinaryWriter, value: T | undefined): void => {
    type().write(writer.fork(), value!);
    writer.join();
  };
  return {
    kind: 'message',
    wireType: WireType.LengthDelimited,
    absent: undefined,
    gathers: true,
    message: type as unknown as () => MessageType<object>,
    read(reader, previous) {
      const value = type().readInto(reader, reader.enter(), previous ?? type().create());
      reader.leave();
      return value;
    },
    writeValue,
    write: (writer, tag, value) => value !== undefined && writeValue(writer.uint32(tag), value),
  };
}

export const embedded = <T extends object>(
  number: number,
  of: MessageOf<T>,
  protoName?: string,
): FieldSpec<T | undefined> => spec(number, embeddedType(of), protoName);

/** A message that is one of the alternatives of a oneof. */
export const oneof = <T extends object>(number: number, group: string, of: MessageOf<T>): FieldSpec<T | undefined> =>
  spec(number, embeddedType(of), undefined, group);

/** A scalar alternative of a oneof. It is written even if it has the default value. */
export function oneofScalar<V>(number: number, group: string, element: ElementType<V>): FieldSpec<V | undefined> {
  const type: FieldType<V | undefined> = {
    ...(element as FieldType<V | undefined>),
    absent: undefined,
    write: (writer, tag, value) => value !== undefined && element.writeValue(writer.uint32(tag), value),
  };
  return spec(number, type, undefined, group);
}
export const oneofInt64 = (number: number, group: string): FieldSpec<number | undefined> =>
  oneofScalar(number, group, INT);
export const oneofBytes = (number: number, group: string): FieldSpec<Uint8Array | undefined> =>
  oneofScalar(number, group, BYTES);

function listType<V>(element: ElementType<V>): FieldType<readonly V[]> {
  return {
    kind: element.kind,
    wireType: element.wireType,
    absent: Object.freeze([]),
    repeated: true,
    gathers: true,
    ...(element.message && { message: element.message }),
    ...(element.names && { names: element.names }),
    read(reader, previous) {
      // The first element starts a new array, because the empty default is shared.
      const values = previous.length === 0 ? [] : (previous as V[]);
      values.push(element.read(reader, element.absent));
      return values;
    },
    write(writer, tag, values) {
      for (const value of values) element.writeValue(writer.uint32(tag), value);
    },
  };
}

export const repeated = <T extends object>(
  number: number,
  of: MessageOf<T>,
  protoName?: string,
): FieldSpec<readonly T[]> => spec(number, listType(embeddedType(of) as ElementType<T>), protoName);
export const bytesList = (number: number, protoName?: string): FieldSpec<readonly Uint8Array[]> =>
  spec(number, listType(BYTES), protoName);
export const stringList = (number: number, protoName?: string): FieldSpec<readonly string[]> =>
  spec(number, listType(STRING), protoName);

/** A repeated enum. Both packed and unpacked input is accepted. Output is unpacked, which every parser must accept. */
export function enumerationList(number: number, names: readonly string[]): FieldSpec<readonly number[]> {
  const list = listType<number>({ ...INT, kind: 'enum', names });
  const readPacked = (reader: Reader, previous: readonly number[]): readonly number[] => {
    const end = reader.enter();
    let values = previous;
    while (reader.pos < end) values = list.read(reader, values);
    if (reader.pos > end) throw new ProtobufError(`a packed list ends inside a value, at byte ${end}`);
    reader.leave();
    return values;
  };
  return spec(number, { ...list, readPacked });
}

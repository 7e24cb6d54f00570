import { ProtobufError, Reader, WireType } from './reader.ts';
import type { Writer } from './writer.ts';

/** How one protobuf type is read and written. */
export interface FieldType<V> {
  readonly kind: 'bytes' | 'string' | 'int' | 'uint' | 'uint32' | 'bool' | 'enum' | 'message';
  readonly wireType: number;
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
  write(writer: Writer, tag: number, value: V): void;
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
  /** Decodes the message in `bytes` from `start` to `end`. The default range is the whole buffer. */
  decode(bytes: Uint8Array, start?: number, end?: number): T;
  /** Reads fields up to `reader.end` into `target`. */
  readInto(reader: Reader, target: T): T;
  /** Writes the body, back to front. */
  write(writer: Writer, message: T): void;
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

class TableMessage implements MessageType<Properties> {
  readonly name: string;
  readonly fields: readonly Field[];
  readonly #byTag: (Field | undefined)[] = [];
  readonly #create: () => Properties;

  constructor(name: string, fields: readonly Field[]) {
    this.name = name;
    this.fields = fields;
    const blank: Properties = {};
    for (const field of fields) {
      blank[field.name] = field.type.absent;
      this.#byTag[field.tag] = field;
    }
    this.#create = () => ({ ...blank });
  }

  create(): Properties {
    return this.#create();
  }

  decode(bytes: Uint8Array, start?: number, end?: number): Properties {
    return this.readInto(new Reader(bytes, start, end), this.#create());
  }

  readInto(reader: Reader, target: Properties): Properties {
    const byTag = this.#byTag;
    while (reader.pos < reader.end) {
      const tag = reader.tag();
      const field = byTag[tag];
      if (field === undefined) {
        this.#readOther(reader, tag, target);
        continue;
      }
      // A dynamic property read is the most expensive step here, so skip it unless the field merges values.
      if (field.type.gathers) target[field.name] = field.type.read(reader, target[field.name]);
      else target[field.name] = field.type.read(reader, undefined);
      if (field.siblings !== undefined) for (const sibling of field.siblings) target[sibling] = undefined;
    }
    return target;
  }

  /** Handles an unexpected tag: either the packed form of a known field, or an unknown field, which is skipped. */
  #readOther(reader: Reader, tag: number, target: Properties): void {
    const number = tag >>> 3;
    const wireType = tag & 7;
    if (number === 0) throw new ProtobufError(`${this.name}: field number 0 at byte ${reader.offset}`);
    const known = this.fields.find((field) => field.number === number);
    if (known === undefined) return reader.skip(tag);
    if (wireType === WireType.bytes && known.type.readPacked !== undefined) {
      target[known.name] = known.type.readPacked(reader, target[known.name]);
      return;
    }
    throw new ProtobufError(
      `${this.name}: field ${known.protoName} (${number}) has wire type ${wireType}, expected ${known.type.wireType}`,
    );
  }

  write(writer: Writer, message: Properties): void {
    const fields = this.fields;
    for (let i = fields.length - 1; i >= 0; i--) {
      const field = fields[i]!;
      field.type.write(writer, field.tag, message[field.name]);
    }
  }
}

/** Builds the codec of a message from its field table. */
export function message<T extends object>(name: string, table: FieldTable<T>): MessageType<T> {
  return new TableMessage(name, fieldsOf(table as Record<string, FieldSpec<unknown>>)) as unknown as MessageType<T>;
}

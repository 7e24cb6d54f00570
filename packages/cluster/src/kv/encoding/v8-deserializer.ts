import { ByteReader, BytesError, binaryFromBytes } from '@quorate/patterns/base';
import {
  DEPTH_MAX,
  ERROR_CLASSES,
  ErrorTag,
  NEWEST_VERSION,
  OLDEST_VERSION,
  REGEXP_FLAGS,
  Tag,
  VERSION_TAG,
  VIEWS,
} from './v8-format.ts';

const UINT32_MAX = 0xffff_ffff;
/** From this length, `TextDecoder` is faster than a loop. */
const LONG_STRING = 100;
const utf8 = new TextDecoder('utf-8', { ignoreBOM: true });

/** Reads a value in V8's serialisation format. Throws if the bytes are malformed. */
export function deserialize(bytes: Uint8Array): unknown {
  return new Deserializer(bytes).value();
}

/** Creates an own property even if the name is `__proto__`. */
const define = (target: object, name: PropertyKey, value: unknown, enumerable: boolean): void =>
  void Object.defineProperty(target, name, { value, enumerable, writable: true, configurable: true });

class Deserializer {
  readonly #bytes: Uint8Array;
  readonly #in: ByteReader;
  readonly #version: number;
  /** The objects read so far, which references name by their index. */
  readonly #objects: object[] = [];
  #depth = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#in = new ByteReader(bytes);
    this.#version = this.#in.u8() === VERSION_TAG ? this.#in.uint() : 0;
    if (this.#version < OLDEST_VERSION || this.#version > NEWEST_VERSION)
      this.#fail(`version ${this.#version} of V8's format is not supported`);
  }

  value(): unknown {
    const input = this.#in;
    const tag = this.#tag();
    switch (tag) {
      case Tag.oneByteString:
        return latin1(input.bytes());
      case Tag.int32: {
        const zigzag = input.uint(UINT32_MAX);
        return (zigzag >>> 1) ^ -(zigzag & 1);
      }
      case Tag.double:
        return input.f64();
      case Tag.true:
      case Tag.false:
        return tag === Tag.true;
      case Tag.null:
        return null;
      case Tag.undefined:
        return undefined;
      case Tag.uint32:
        return input.uint(UINT32_MAX);
      case Tag.bigint:
        return this.#bigint();
      case Tag.utf8String:
        return utf8.decode(input.bytes());
      case Tag.twoByteString:
        return this.#utf16(input.bytes());
      default: {
        this.#depth += 1;
        if (this.#depth > DEPTH_MAX) this.#fail('the value is nested too deeply');
        const object = this.#object(tag);
        this.#depth -= 1;
        return object instanceof ArrayBuffer && this.#consume(Tag.view) ? this.#view(object) : object;
      }
    }
  }

  #object(tag: number): object {
    const input = this.#in;
    switch (tag) {
      case Tag.reference:
        return this.#objects[input.uint()] ?? this.#fail('a reference names no object');
      case Tag.beginObject:
        return this.#properties(this.#add({}), Tag.endObject);
      case Tag.beginDenseArray:
      case Tag.beginSparseArray:
        return this.#array(tag === Tag.beginDenseArray);
      case Tag.date:
        return this.#add(new Date(input.f64()));
      case Tag.beginMap: {
        const map = this.#add(new Map());
        this.#until(Tag.endMap, () => map.set(this.value(), this.value()));
        return map;
      }
      case Tag.beginSet: {
        const set = this.#add(new Set());
        this.#until(Tag.endSet, () => set.add(this.value()));
        return set;
      }
      case Tag.regExp: {
        const [source, bits] = [this.#string(), input.uint()];
        return this.#add(new RegExp(source, [...REGEXP_FLAGS].filter((_, bit) => bits & (1 << bit)).join('')));
      }
      case Tag.error:
        return this.#error();
      case Tag.arrayBuffer:
      case Tag.resizableArrayBuffer: {
        const length = input.uint();
        if (tag === Tag.resizableArrayBuffer) input.uint();
        return this.#add(input.raw(length).slice().buffer);
      }
      case Tag.hostObject: {
        const [, type] = VIEWS[input.uint()] ?? this.#fail('the value contains an object of another runtime');
        const { buffer } = input.bytes().slice();
        return this.#add(new type(buffer, 0, buffer.byteLength / (type.BYTES_PER_ELEMENT ?? 1)));
      }
      case Tag.trueObject:
      case Tag.falseObject:
        return this.#add(Object(tag === Tag.trueObject));
      case Tag.numberObject:
        return this.#add(Object(input.f64()));
      case Tag.bigintObject:
        return this.#add(Object(this.#bigint()));
      case Tag.stringObject:
        return this.#add(Object(this.#string()));
      default:
        return this.#fail(`the tag ${tag} is not supported`);
    }
  }

  #add<T extends object>(object: T): T {
    this.#objects.push(object);
    return object;
  }

  #tag(): number {
    let tag = this.#in.u8();
    while (tag === Tag.padding) tag = this.#in.u8();
    return tag;
  }

  #consume(tag: number): boolean {
    if (this.#bytes[this.#in.offset] !== tag) return false;
    this.#in.skip(1);
    return true;
  }

  /** Reads items up to the tag `end`, and the redundant count that follows it. */
  #until(end: number, readItem: () => void): void {
    while (!this.#consume(end)) readItem();
    this.#in.uint();
  }

  #properties<T extends object>(target: T, end: number): T {
    this.#until(end, () => {
      const name = this.value();
      if (typeof name !== 'string' && typeof name !== 'number') this.#fail('a property has no name');
      if (name in target) define(target, name, this.value(), true);
      else (target as Record<PropertyKey, unknown>)[name] = this.value();
    });
    return target;
  }

  #array(isDense: boolean): unknown[] {
    const length = isDense ? this.#in.count() : this.#in.uint(UINT32_MAX);
    const array = this.#add<unknown[]>([]);
    if (isDense)
      for (let index = 0; index < length; index += 1) if (!this.#consume(Tag.hole)) array[index] = this.value();
    this.#properties(array, isDense ? Tag.endDenseArray : Tag.endSparseArray);
    this.#in.uint();
    // Assigning `length` would allocate memory for all the holes.
    if (array.length < length) {
      array[length - 1] = undefined;
      delete array[length - 1];
    }
    return array;
  }

  #view(buffer: ArrayBuffer): ArrayBufferView {
    const letter = String.fromCharCode(this.#in.u8());
    const [, type] = VIEWS.find(([each]) => each === letter) ?? this.#fail(`the view ${letter} is not supported`);
    const [offset, length] = [this.#in.uint(), this.#in.uint()];
    if (this.#version >= 14) this.#in.uint();
    return this.#add(new type(buffer, offset, length / (type.BYTES_PER_ELEMENT ?? 1)));
  }

  #error(): Error {
    const subclass = ERROR_CLASSES.get(String.fromCharCode(this.#bytes[this.#in.offset] ?? 0));
    if (subclass !== undefined) this.#in.skip(1);
    const error = this.#add(new (subclass ?? Error)());
    define(error, 'stack', undefined, false);
    for (let tag = this.#in.u8(); tag !== ErrorTag.end; tag = this.#in.u8()) {
      if (tag === ErrorTag.cause) define(error, 'cause', this.value(), false);
      else if (tag === ErrorTag.message) define(error, 'message', this.#string(), false);
      else if (tag === ErrorTag.stack) define(error, 'stack', this.#string(), false);
      else this.#fail(`the field ${tag} of an error is not supported`);
    }
    return error;
  }

  #string(): string {
    const value = this.value();
    return typeof value === 'string' ? value : this.#fail('expected a string');
  }

  #utf16(bytes: Uint8Array): string {
    if (bytes.length % 2 === 1) this.#fail('a string ends within a code unit');
    // TextDecoder would replace lone surrogates.
    let text = '';
    for (let at = 0; at < bytes.length; at += 2) text += String.fromCharCode(bytes[at]! | (bytes[at + 1]! << 8));
    return text;
  }

  #bigint(): bigint {
    const header = this.#in.uint(UINT32_MAX);
    const littleEndian = this.#in.raw(header >>> 1);
    const magnitude = BigInt(`0x0${littleEndian.toReversed().toHex()}`);
    return header & 1 ? -magnitude : magnitude;
  }

  #fail(message: string): never {
    throw new BytesError(message, this.#in.offset);
  }
}

function latin1(bytes: Uint8Array): string {
  if (bytes.length >= LONG_STRING) {
    const text = utf8.decode(bytes);
    const isAscii = text.length === bytes.length && !text.includes('\ufffd');
    if (isAscii) return text;
  }
  return binaryFromBytes(bytes);
}

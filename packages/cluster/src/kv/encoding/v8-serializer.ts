import { ByteWriter, shownValue, uintSize } from '@quorate/patterns/base';
import { checkLimit, invalid } from '../errors.ts';
import { KV_LIMITS } from '../store.ts';
import {
  DEPTH_MAX,
  ERROR_CLASSES,
  ErrorTag,
  REGEXP_FLAGS,
  Tag,
  VERSION_TAG,
  VIEWS,
  WRITTEN_VERSION,
} from './v8-format.ts';

const BEYOND_LATIN1 = /[\u0100-\uffff]/;
const BEYOND_ASCII = /[\u0080-\uffff]/;
/** From this length, `TextEncoder` is faster than a loop. */
const LONG_STRING = 200;

/** Allocating a buffer costs more than serialising a typical value, so one is reused. It is empty between calls. */
const scratch = new ByteWriter(1024);

/** Serialises a value with the structured clone algorithm. Throws `invalid-argument` or `too-large`. */
export function serialize(value: unknown): Uint8Array {
  // A getter of the value that is being serialised may serialise another.
  const out = scratch.length === 0 ? scratch : new ByteWriter();
  try {
    out.u8(VERSION_TAG);
    out.u8(WRITTEN_VERSION);
    new Serializer(out).value(value);
    return out.copy();
  } finally {
    out.reset();
  }
}

const checkSize = (bytes: number): void => checkLimit('the size of the value in bytes', bytes, KV_LIMITS.valueBytes);

class Serializer {
  readonly #out: ByteWriter;
  /** The objects written so far, numbered in the order of their first appearance. */
  #ids: Map<object, number> | undefined;
  #depth = 0;

  constructor(out: ByteWriter) {
    this.#out = out;
  }

  value(value: unknown): void {
    const out = this.#out;
    if (typeof value === 'string') this.#string(value);
    else if (typeof value === 'number') this.#number(value);
    else if (typeof value === 'boolean') out.u8(value ? Tag.true : Tag.false);
    else if (value === null) out.u8(Tag.null);
    else if (value === undefined) out.u8(Tag.undefined);
    else if (typeof value === 'bigint') this.#bigint(Tag.bigint, value);
    else if (typeof value === 'object') this.#object(value);
    else throw invalid(`a value cannot contain ${shownValue(value)}`);
    checkSize(out.length);
  }

  #tagged(tag: number, integer: number): void {
    this.#out.u8(tag);
    this.#out.uint(integer);
  }

  #double(tag: number, value: number): void {
    this.#out.u8(tag);
    this.#out.f64(value);
  }

  #number(value: number): void {
    if (Object.is(value, value | 0)) this.#tagged(Tag.int32, ((value << 1) ^ (value >> 31)) >>> 0);
    else this.#double(Tag.double, value);
  }

  #bigint(tag: number, value: bigint): void {
    const hex = value === 0n ? '' : (value < 0n ? -value : value).toString(16);
    const digits = hex.padStart(Math.ceil(hex.length / 16) * 16, '0');
    checkSize(digits.length / 2);
    // Twice the length in bytes, plus the sign.
    this.#tagged(tag, digits.length + (value < 0n ? 1 : 0));
    for (let at = digits.length; at > 0; at -= 2) this.#out.u8(Number.parseInt(digits.slice(at - 2, at), 16));
  }

  #string(text: string): void {
    const out = this.#out;
    checkSize(text.length);
    if (text.length >= LONG_STRING && !BEYOND_ASCII.test(text)) {
      out.u8(Tag.oneByteString);
      out.text(text);
    } else if (!BEYOND_LATIN1.test(text)) {
      out.u8(Tag.oneByteString);
      out.binary(text);
    } else {
      // V8 aligns the code units.
      if ((out.length + 1 + uintSize(2 * text.length)) % 2 === 1) out.u8(Tag.padding);
      this.#tagged(Tag.twoByteString, 2 * text.length);
      for (let at = 0; at < text.length; at += 1) {
        out.u8(text.charCodeAt(at) & 0xff);
        out.u8(text.charCodeAt(at) >> 8);
      }
    }
  }

  #object(object: object): void {
    this.#ids ??= new Map();
    const id = this.#ids.get(object);
    if (id !== undefined) {
      this.#tagged(Tag.reference, id);
      return;
    }
    // A view is preceded by a buffer of its own, which takes a number.
    if (ArrayBuffer.isView(object)) this.#ids.set({}, this.#ids.size);
    this.#ids.set(object, this.#ids.size);
    this.#depth += 1;
    checkLimit('the nesting depth of the value', this.#depth, DEPTH_MAX);
    if (Array.isArray(object)) this.#array(object);
    else this.#instance(object, Object.prototype.toString.call(object).slice('[object '.length, -1));
    this.#depth -= 1;
  }

  /** Dispatches on the type's name, because `instanceof` fails for objects of another realm. */
  #instance(object: object, type: string): void {
    switch (type) {
      // Inside another value, Deno stores this as a plain object too.
      case 'Deno.KvU64':
      case 'Object':
        this.#out.u8(Tag.beginObject);
        this.#tagged(Tag.endObject, this.#properties(object, Object.keys(object)));
        break;
      case 'Date':
        this.#double(Tag.date, (object as Date).getTime());
        break;
      case 'Map':
        this.#collection(Tag.beginMap, [...(object as Map<unknown, unknown>)].flat(), Tag.endMap);
        break;
      case 'Set':
        this.#collection(Tag.beginSet, [...(object as Set<unknown>)], Tag.endSet);
        break;
      case 'RegExp':
        this.#out.u8(Tag.regExp);
        this.#string((object as RegExp).source);
        this.#out.uint(
          [...(object as RegExp).flags].reduce((bits, flag) => bits | (1 << REGEXP_FLAGS.indexOf(flag)), 0),
        );
        break;
      case 'Error':
        this.#error(object as Error);
        break;
      case 'ArrayBuffer':
        this.#buffer(new Uint8Array(object as ArrayBuffer));
        break;
      case 'Boolean':
        this.#out.u8(object.valueOf() ? Tag.trueObject : Tag.falseObject);
        break;
      case 'Number':
        this.#double(Tag.numberObject, Number(object));
        break;
      case 'BigInt':
        this.#bigint(Tag.bigintObject, object.valueOf() as bigint);
        break;
      case 'String':
        this.#out.u8(Tag.stringObject);
        this.#string(String(object));
        break;
      default:
        this.#view(object as ArrayBufferView, type);
    }
  }

  #properties(object: object, names: readonly string[]): number {
    for (const name of names) {
      this.#string(name);
      this.value((object as Record<string, unknown>)[name]);
    }
    return names.length;
  }

  #array(array: readonly unknown[]): void {
    const { length } = array;
    const names = Object.keys(array);
    // Indexes are listed first and in order.
    const isDense = length === 0 || names[length - 1] === String(length - 1);
    this.#tagged(isDense ? Tag.beginDenseArray : Tag.beginSparseArray, length);
    if (isDense) for (let index = 0; index < length; index += 1) this.value(array[index]);
    const properties = this.#properties(array, isDense ? names.slice(length) : names);
    this.#tagged(isDense ? Tag.endDenseArray : Tag.endSparseArray, properties);
    this.#out.uint(length);
  }

  #collection(begin: number, items: readonly unknown[], end: number): void {
    this.#out.u8(begin);
    for (const item of items) this.value(item);
    this.#tagged(end, items.length);
  }

  #error(error: Error): void {
    const out = this.#out;
    out.u8(Tag.error);
    for (const [letter, { name }] of ERROR_CLASSES) if (name === error.name) out.u8(letter.charCodeAt(0));
    const field = (tag: number, value: unknown): void => {
      out.u8(tag);
      this.value(value);
    };
    if (Object.hasOwn(error, 'message')) field(ErrorTag.message, String(error.message));
    if (typeof error.stack === 'string') field(ErrorTag.stack, error.stack);
    if (Object.hasOwn(error, 'cause')) field(ErrorTag.cause, error.cause);
    out.u8(ErrorTag.end);
  }

  #buffer(bytes: Uint8Array): void {
    checkSize(bytes.length);
    this.#out.u8(Tag.arrayBuffer);
    this.#out.bytes(bytes);
  }

  /** Writes only the visible bytes. The buffer behind a small `Buffer` of Node.js holds unrelated data. */
  #view(view: ArrayBufferView, type: string): void {
    const [letter] = VIEWS.find(([, { name }]) => name === type) ?? [];
    if (letter === undefined) throw invalid(`a value cannot contain an object of the type ${type}`);
    this.#buffer(new Uint8Array(view.buffer, view.byteOffset, view.byteLength));
    this.#out.u8(Tag.view);
    const [offset, flags] = [0, 0];
    for (const field of [letter.charCodeAt(0), offset, view.byteLength, flags]) this.#out.uint(field);
  }
}

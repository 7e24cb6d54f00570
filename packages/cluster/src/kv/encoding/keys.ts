/**
 * Tuple keys in the encoding of FoundationDB's tuple layer, restricted to the types that Deno KV uses. Encoded keys
 * sort like the tuples. Within the API they are binary strings, which can be compared and used in maps.
 */
import { binaryFromBytes, bytesFromBinary, isBytes, shownValue } from '@quorate/patterns/base';
import { checkLimit, invalid } from '../errors.ts';
import { KV_LIMITS } from '../store.ts';

/**
 * One part of a key. Types sort in this order: bytes, strings, bigints, numbers, booleans. The only valid symbol is
 * `kv.commitVersionstamp()`.
 */
export type KvKeyPart = Uint8Array | string | number | bigint | boolean | symbol;

/** A key: a non-empty array of parts, compared part by part. */
export type KvKey = readonly KvKeyPart[];

const BYTES = 0x01;
const STRING = 0x02;
/** The code of an integer is this plus or minus its length in bytes. */
const ZERO = 0x14;
/** Integers of this many bytes or more have a separate length byte. */
const LONG_INTEGER = 9;
const DOUBLE = 0x21;
const FALSE = 0x26;
const TRUE = 0x27;

const PRINTABLE_ASCII = /^[ -~]*$/;
const LONE_SURROGATE = /\p{Surrogate}/u;
const utf8Encoder = new TextEncoder();
const utf8Decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const doubleBytes = new Uint8Array(8);
const double = new DataView(doubleBytes.buffer);

/** Encodes a key, or the possibly empty prefix of one, as a binary string. */
export function packTuple(tuple: KvKey): string {
  if (!Array.isArray(tuple)) throw invalid(`a key must be an array such as ['users', 1], not ${shownValue(tuple)}`);
  let packed = '';
  for (const part of tuple) packed += packPart(part);
  checkLimit('the size of the key in bytes', packed.length, KV_LIMITS.keyBytes);
  return packed;
}

export function packKey(key: KvKey): string {
  const packed = packTuple(key);
  if (packed === '') throw invalid('a key must have at least one part');
  return packed;
}

/** Encodes a key for a `KvStore`. */
export function encodeKey(key: KvKey): Uint8Array {
  return bytesFromBinary(packKey(key));
}

function packPart(part: KvKeyPart): string {
  switch (typeof part) {
    case 'string':
      if (PRINTABLE_ASCII.test(part)) return `\x02${part}\0`;
      if (LONE_SURROGATE.test(part)) throw invalid(`the key part ${shownValue(part)} contains half a surrogate pair`);
      return terminated(STRING, utf8Encoder.encode(part));
    case 'number':
      double.setFloat64(0, part);
      // A NaN has many bit patterns, and must always name the same key.
      if (Number.isNaN(part)) double.setBigUint64(0, 0x7ff8n << 48n);
      flipDouble(doubleBytes[0]! >= 0x80);
      return String.fromCharCode(DOUBLE) + binaryFromBytes(doubleBytes);
    case 'bigint':
      return packInteger(part);
    case 'boolean':
      return String.fromCharCode(part ? TRUE : FALSE);
    default:
      if (isBytes(part)) return terminated(BYTES, part);
      throw invalid(`a key part must be a string, number, bigint, boolean or Uint8Array, not ${shownValue(part)}`);
  }
}

const terminated = (code: number, bytes: Uint8Array): string =>
  `${String.fromCharCode(code)}${binaryFromBytes(bytes).replaceAll('\0', '\0\xff')}\0`;

/** Doubles sort as bytes once the sign bit of a positive one, or every bit of a negative one, is inverted. */
function flipDouble(isNegative: boolean): void {
  if (isNegative) for (let at = 0; at < 8; at += 1) doubleBytes[at]! ^= 0xff;
  else doubleBytes[0]! ^= 0x80;
}

function packInteger(value: bigint): string {
  const [sign, mask] = value < 0n ? [-1, 0xff] : [1, 0];
  let digits = '';
  for (let rest = value < 0n ? -value : value; rest > 0n; rest >>= 8n) {
    digits = String.fromCharCode(Number(rest & 0xffn) ^ mask) + digits;
    checkLimit('the size of a bigint key part in bytes', digits.length, 0xff);
  }
  if (digits.length < LONG_INTEGER) return String.fromCharCode(ZERO + sign * digits.length) + digits;
  return String.fromCharCode(ZERO + sign * LONG_INTEGER, digits.length ^ mask) + digits;
}

/** Decodes a key of a `KvStore`. Throws `invalid-argument` if it is not a tuple. */
export function decodeKey(bytes: Uint8Array): KvKey {
  const packed = binaryFromBytes(bytes);
  const parts: KvKeyPart[] = [];
  let at = 0;
  const take = (length: number): number => {
    at += length;
    if (at > bytes.length) throw invalid('the stored key is not a tuple: it is truncated');
    return at - length;
  };
  const unescaped = (): string => {
    let end = packed.indexOf('\0', at);
    while (end >= 0 && bytes[end + 1] === 0xff) end = packed.indexOf('\0', end + 2);
    const content = packed.slice(take(end < 0 ? Infinity : end + 1 - at), end);
    return content.includes('\0') ? content.replaceAll('\0\xff', '\0') : content;
  };
  const integer = (code: number): bigint => {
    const mask = code < ZERO ? 0xff : 0;
    const length = Math.abs(code - ZERO) === LONG_INTEGER ? bytes[take(1)]! ^ mask : Math.abs(code - ZERO);
    let magnitude = 0n;
    for (let next = take(length); next < at; next += 1) magnitude = (magnitude << 8n) | BigInt(bytes[next]! ^ mask);
    return code < ZERO ? -magnitude : magnitude;
  };
  const number = (): number => {
    const start = take(8);
    for (let offset = 0; offset < 8; offset += 1) doubleBytes[offset] = bytes[start + offset]!;
    flipDouble(doubleBytes[0]! < 0x80);
    return double.getFloat64(0);
  };
  while (at < bytes.length) {
    const code = bytes[take(1)]!;
    if (code === STRING) parts.push(textOf(unescaped()));
    else if (code === DOUBLE) parts.push(number());
    else if (code === BYTES) parts.push(bytesFromBinary(unescaped()));
    else if (code === FALSE || code === TRUE) parts.push(code === TRUE);
    else if (Math.abs(code - ZERO) <= LONG_INTEGER) parts.push(integer(code));
    else throw invalid(`the stored key is not a tuple: it has a part of the unknown type ${code}`);
  }
  return parts;
}

function textOf(utf8: string): string {
  try {
    return PRINTABLE_ASCII.test(utf8) ? utf8 : utf8Decoder.decode(bytesFromBinary(utf8));
  } catch {
    throw invalid('the stored key is not a tuple: it has a string that is not UTF-8');
  }
}

import { binaryFromBytes, bytesFromBinary } from '@quorate/patterns/base';
import { formatNumber } from '../resp/format-number.ts';
import { ErrorReply } from '../resp/reply.ts';

/** The same limit as in Redis. */
const FLOAT_BYTES_MAX = 5 * 1024;
const NOT_AN_INTEGER = 'ERR value is not an integer or out of range';

export const encodeNumber = (value: number): Uint8Array => bytesFromBinary(formatNumber(value));

export function toInteger(bytes: Uint8Array): number {
  if (!isIntegerString(bytes)) throw new ErrorReply(NOT_AN_INTEGER);
  return Number(binaryFromBytes(bytes));
}

/**
 * Parses an index or count. Clients send the largest 64-bit integer for "all", so larger values are clamped to 2^53 -
 * 1.
 */
export function toClampedInteger(bytes: Uint8Array): number {
  if (isIntegerString(bytes)) return toInteger(bytes);
  const text = bytes.length > 20 ? '' : binaryFromBytes(bytes);
  if (!/^-?[1-9]\d*$/.test(text) || BigInt.asIntN(64, BigInt(text)) !== BigInt(text))
    throw new ErrorReply(NOT_AN_INTEGER);
  return Math.sign(Number(text)) * Number.MAX_SAFE_INTEGER;
}

/** Whether the bytes are an integer in Redis's syntax and within the safe range of a double. */
export function isIntegerString(bytes: Uint8Array): boolean {
  const text = bytes.length > 20 ? '' : binaryFromBytes(bytes);
  return /^(0|-?[1-9]\d*)$/.test(text) && Number.isSafeInteger(Number(text));
}

export function toFloat(bytes: Uint8Array): number {
  const number = read(bytes);
  if (Number.isNaN(number)) throw new ErrorReply('ERR value is not a valid float');
  return number;
}

export function toFiniteFloat(bytes: Uint8Array): number {
  const number = toFloat(bytes);
  if (Number.isFinite(number)) return number;
  throw new ErrorReply('ERR value is NaN or Infinity');
}

export const isNumber = (bytes: Uint8Array): boolean => !Number.isNaN(read(bytes));

function read(bytes: Uint8Array): number {
  if (bytes.length > FLOAT_BYTES_MAX) return Number.NaN;
  const text = binaryFromBytes(bytes).toLowerCase();
  const infinite = /^([+-]?)inf(inity)?$/.exec(text);
  if (infinite !== null) return infinite[1] === '-' ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
  return /^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/.test(text) ? Number(text) : Number.NaN;
}

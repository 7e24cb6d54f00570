/**
 * Lease ids are integers from 1 to 2^63 − 1, because etcd clients may choose them. An id up to 2^53 − 1, which includes
 * all generated ids, is represented as itself. A larger ("long") id is mapped to a non-integer number, so that other
 * code can store and compare ids as plain numbers.
 */
import type { ByteReader, ByteWriter } from '@quorate/patterns/base';

/** The protocol version that introduced long ids. See `CommonVersion`. */
export const LONG_LEASES_SINCE = 5;

/** A lease id that is never generated. It stands in for ids that cannot exist. */
export const NONEXISTENT_LEASE: number = Number.MAX_SAFE_INTEGER;

const FIRST = 1n << 53n;
const END = 1n << 63n;
/** The bit pattern of the double 1.0. The patterns from 1 to `ONE − 1` are the doubles strictly between 0 and 1. */
const ONE = 1023n << 52n;
const FRACTIONS = ONE - 1n;

const number = new Float64Array(1);
const bits = new BigInt64Array(number.buffer);

/** Converts a 64-bit lease id to the number that represents it. Throws `RangeError` unless it is from 0 to 2^63 − 1. */
export function leaseIdOf(id: bigint): number {
  if (id < 0n || id >= END) throw new RangeError(`a lease's id is an integer from 0 to 2^63 - 1, not ${id}`);
  if (id < FIRST) return Number(id);
  const place = id - FIRST;
  if (place < FRACTIONS) return fraction(place + 1n);
  // The last two ids map below −1, skipping −1 itself because it is an integer.
  const mirrored = place - FRACTIONS + 1n;
  return -fraction(mirrored >= ONE ? mirrored + 1n : mirrored);
}

function fraction(itsBits: bigint): number {
  bits[0] = itsBits;
  return number[0]!;
}

/** Returns the exact 64-bit id that a number represents. The inverse of {@link leaseIdOf}. */
export function exactLeaseId(id: number): bigint {
  if (!isLong(id)) return BigInt(id);
  number[0] = Math.abs(id);
  const itsBits = bits[0]!;
  if (id > 0) return FIRST + itsBits - 1n;
  return FIRST + FRACTIONS + (itsBits > ONE ? itsBits - 1n : itsBits) - 1n;
}

/** Whether the number represents an id above 2^53 − 1. */
export const isLong = (id: number): boolean => !Number.isInteger(id);

const LEAST = -fraction(ONE + 2n);

/** Whether the number represents a lease id, or is 0 for "no lease". */
export function isLeaseId(id: number): boolean {
  return Number.isInteger(id) ? id >= 0 && id <= Number.MAX_SAFE_INTEGER : id >= LEAST && id < 1;
}

/** Compares two ids in the order of their exact values. Either may be any integer. */
export function compareLeaseIds(a: number, b: number): number {
  if (!isLong(a) && !isLong(b)) return a - b;
  const [one, other] = [exactLeaseId(a), exactLeaseId(b)];
  return one < other ? -1 : one > other ? 1 : 0;
}

/** Formats an id as it appears in the keys of a wait queue. */
export const hexLeaseId = (id: number): string => (isLong(id) ? exactLeaseId(id) : id).toString(16);

export function writeLeaseId(writer: ByteWriter, id: number): void {
  if (id >= 1 || id === 0) writer.uint(id);
  else writer.long(exactLeaseId(id));
}

/** Reads a lease id. Throws `BytesError` if it is malformed. */
export function readLeaseId(reader: ByteReader): number {
  const id = reader.long();
  return typeof id === 'number' ? id : leaseIdOf(id);
}

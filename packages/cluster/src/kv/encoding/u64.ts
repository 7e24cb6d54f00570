import { shownValue } from '@quorate/patterns/base';
import { invalid } from '../errors.ts';
import type { KvValue } from '../store.ts';

/** The numbers of the value encodings, as in KV Connect. */
export const KV_ENCODINGS = { v8: 1, u64: 2, bytes: 3 } as const;

/**
 * An unsigned 64-bit integer: the type of value that `sum`, `min` and `max` work on. It cannot be nested in a value.
 */
export class KvU64 {
  /** The integer, from 0 to 2^64 − 1. */
  readonly value: bigint;

  /** Throws `invalid-argument` unless `value` is a bigint in range. */
  constructor(value: bigint) {
    this.value = checkU64(value);
    Object.freeze(this);
  }

  /** Returns `value`. */
  valueOf(): bigint {
    return this.value;
  }

  /** Returns `value` in decimal. */
  toString(): string {
    return this.value.toString();
  }
}

/** Also recognises a `Deno.KvU64`, whose class exists only in Deno. */
export function isU64(value: unknown): value is KvU64 {
  return value instanceof KvU64 || Object.prototype.toString.call(value) === '[object Deno.KvU64]';
}

export function checkU64(value: bigint): bigint {
  if (typeof value === 'bigint' && value === BigInt.asUintN(64, value)) return value;
  throw invalid(`expected a bigint from 0n to 2n ** 64n - 1n, not ${shownValue(value)}`);
}

export function u64Value(value: bigint): KvValue {
  const data = new Uint8Array(8);
  new DataView(data.buffer).setBigUint64(0, value, true);
  return { encoding: KV_ENCODINGS.u64, data };
}

/** Returns the integer in a stored value, or undefined if the value has another type. */
export function u64Of({ encoding, data }: KvValue): bigint | undefined {
  if (encoding !== KV_ENCODINGS.u64 || data.length !== 8) return undefined;
  return new DataView(data.buffer, data.byteOffset, 8).getBigUint64(0, true);
}

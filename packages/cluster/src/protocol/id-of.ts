/** 64-bit FNV-1a, folded to the 53 bits of a safe integer. */
const OFFSET = 0xcbf29ce484222325n;
const PRIME = 0x100000001b3n;
const MASK_64 = (1n << 64n) - 1n;
const BITS = 53n;
const MASK_53 = (1n << BITS) - 1n;

/** Hashes the parts to an id from 1 to 2^53 − 1. The hash is not cryptographic. */
export function idOf(...parts: readonly string[]): number {
  let hash = OFFSET;
  for (const byte of new TextEncoder().encode(JSON.stringify(parts))) {
    hash = ((hash ^ BigInt(byte)) * PRIME) & MASK_64;
  }
  return Number((hash ^ (hash >> BITS)) & MASK_53) || 1;
}

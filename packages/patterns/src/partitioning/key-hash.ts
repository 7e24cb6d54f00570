/**
 * Hashes keys with MurmurHash3 (x86, 32-bit) over their little-endian UTF-16 code units. Austin Appleby, "MurmurHash3",
 * 2011, public domain. The string is read directly, without encoding or allocation.
 *
 * The hash is not keyed, so a client that chooses keys can target one node. For untrusted clients, hash with `sipHash`
 * from `integrity` and use the `…OfHash` methods.
 */
import { textKey } from '../base/index.ts';

const C1 = 0xcc9e2d51;
const C2 = 0x1b873593;

/**
 * The MurmurHash3 finalizer: a bijection on 32-bit integers in which each input bit flips each output bit half the
 * time.
 */
export function mix32(value: number): number {
  let h = value;
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return (h ^ (h >>> 16)) >>> 0;
}

/**
 * Returns a key's hash as an unsigned 32-bit integer. A number is hashed as its string form (see `textKey`). Different
 * seeds give independent hashes. O(key length), with no allocation.
 */
export function hashKey(key: string, seed: number = 0): number {
  const text = textKey(key);
  const length = text.length;
  const pairs = length & ~1;
  let h = seed;
  for (let i = 0; i < pairs; i += 2) {
    let k = Math.imul(text.charCodeAt(i) | (text.charCodeAt(i + 1) << 16), C1);
    k = Math.imul((k << 15) | (k >>> 17), C2);
    h ^= k;
    h = (Math.imul((h << 13) | (h >>> 19), 5) + 0xe6546b64) | 0;
  }
  if (pairs < length) {
    const k = Math.imul(text.charCodeAt(pairs), C1);
    h ^= Math.imul((k << 15) | (k >>> 17), C2);
  }
  return mix32(h ^ (length * 2));
}

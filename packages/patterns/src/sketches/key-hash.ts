/**
 * A sketch's key. It is hashed with xxHash64 and seed 0 (strings as UTF-8), as in Parquet's Bloom filters. For other
 * key types or untrusted keys, compute the hash yourself (see `sipHash`) and use the methods that take a hash.
 */
import { textKey } from '../base/index.ts';
import type { Hash64 } from '../integrity/index.ts';
import { xxHash64Plain } from '../integrity/xxhash64-plain.ts';

export type SketchKey = Uint8Array | string;

const encoder: TextEncoder = new TextEncoder();
const scratch: Uint8Array = new Uint8Array(1024);

/** Writes the hash of `key` into `out`. A number is hashed as its string form (see `textKey`). O(key length). */
export function hashKey(key: SketchKey, out: Hash64): void {
  if (typeof key !== 'string') return isBytes(key) ? xxHash64Plain(key, out) : hashKey(textKey(key), out);
  const { length } = key;
  if (length * 3 > scratch.length) return xxHash64Plain(encoder.encode(key), out);
  let at = 0;
  for (; at < length; at++) {
    const code = key.charCodeAt(at);
    if (code >= 0x80) return xxHash64Plain(scratch, out, 0, 0, encoder.encodeInto(key, scratch).written);
    scratch[at] = code;
  }
  xxHash64Plain(scratch, out, 0, 0, length);
}

/** Avoids `instanceof`, which fails for arrays from another realm. */
function isBytes(key: unknown): key is Uint8Array {
  return (key as Uint8Array | undefined)?.BYTES_PER_ELEMENT === 1;
}

/**
 * Large test values. The reference model stores, compares and displays a short name instead of their bytes.
 *
 * `v12*8192` names the 8,192-byte value of write 12. The number 12 is the write's mark (see `marks.ts`). The value
 * consists of the name followed by bytes derived from the mark and the offset, so misplaced bytes from this or another
 * value are detected.
 */
import type { Bytes } from '@quorate/cluster/client';
import { sameBytes } from '../same-bytes.ts';

/** The minimum size of a large value. A shorter value is plain text, which also serves as its name. */
export const LARGE_VALUE_BYTES_MIN = 100;
const LARGE_VALUE_BYTES_MAX: number = 1024 * 1024;
/** Maximum length of the name plus the space after it. */
const NAME_BYTES_MAX = 40;
/** Number of generated values to cache. Each is used many times. */
const CACHED_MAX = 64;
const NAME = /^v(\d+)\*(\d+)$/;

const encoder = new TextEncoder();
const decoder = new TextDecoder();
const cache = new Map<string, Uint8Array>();

/** Returns the name of a large value. `sizeBytes` must be from `LARGE_VALUE_BYTES_MIN` to `LARGE_VALUE_BYTES_MAX`. */
export function largeValueName(mark: number, sizeBytes: number): string {
  return `v${mark}*${sizeBytes}`;
}

/**
 * Returns the bytes of the large value with this name. The caller must not modify them. Any other text is returned
 * unchanged.
 */
export function valueOf(name: string): Bytes {
  return contentOf(name) ?? name;
}

/**
 * Returns the name of a large value, or the text of a small one. For a corrupted large value, it returns a description
 * of the corruption.
 */
export function nameOf(value: Uint8Array): string {
  if (value.length < LARGE_VALUE_BYTES_MIN) return decoder.decode(value);
  const name = decoder.decode(value.subarray(0, NAME_BYTES_MAX)).split(' ', 1)[0]!;
  const expected = contentOf(name);
  if (expected === undefined) return `${value.length} bytes that match no write`;
  if (sameBytes(value, expected)) return name;
  const wrong = value.findIndex((byte, i) => byte !== expected[i]);
  return `${name} with ${value.length} bytes, corrupted from offset ${wrong < 0 ? value.length : wrong}`;
}

/** Returns the bytes for a name, or undefined if it does not name a large value. */
function contentOf(name: string): Uint8Array | undefined {
  const known = cache.get(name);
  if (known !== undefined) return known;
  const [, mark, sizeBytes] = NAME.exec(name) ?? [];
  const bytes = Number(sizeBytes);
  if (mark === undefined || bytes < LARGE_VALUE_BYTES_MIN || bytes > LARGE_VALUE_BYTES_MAX) return undefined;
  if (cache.size >= CACHED_MAX) cache.delete(cache.keys().next().value!);
  const content = generate(name, Number(mark), bytes);
  cache.set(name, content);
  return content;
}

function generate(name: string, mark: number, sizeBytes: number): Uint8Array {
  const words = new Uint32Array(Math.ceil(sizeBytes / 4));
  for (let i = 0; i < words.length; i++) words[i] = mixed(mark, i);
  const content = new Uint8Array(words.buffer, 0, sizeBytes);
  content.set(encoder.encode(`${name} `));
  return content;
}

/** Hashes a mark and an offset to 32 pseudo-random bits. */
function mixed(mark: number, offset: number): number {
  let x = Math.imul(mark, 0x9e37_79b1) + Math.imul(offset, 0x85eb_ca6b);
  x = Math.imul(x ^ (x >>> 15), 0xc2b2_ae35);
  return x ^ (x >>> 13);
}

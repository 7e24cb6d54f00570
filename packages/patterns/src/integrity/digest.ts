/**
 * The threat that a {@link Digest} protects against.
 *
 * - `errors`: accidental corruption on disk, in memory or on the network. Collisions are easy to construct.
 * - `adversaries`: also deliberate tampering. The digest is collision-resistant.
 *
 * Code that compares data with an untrusted peer can require `Digest<'adversaries'>`, so that the compiler rejects a
 * CRC.
 */
import { crc32 } from './crc32.ts';
import { crc32c } from './crc32c.ts';
import type { Hash64 } from './hash64.ts';
import { md5 } from './md5.ts';
import { type Compression, digestBlocks } from './merkle-damgard.ts';
import { sha1 } from './sha1.ts';
import { sha256 } from './sha256.ts';
import { xxHash64 } from './xxhash64.ts';

export type Threat = 'errors' | 'adversaries';

export interface Digest<Guards extends Threat = Threat> {
  readonly name: string;
  readonly guardsAgainst: Guards;
  /** The length of the digest in bytes. */
  readonly sizeBytes: number;
  /** The digest of `bytes`, most significant byte first. O(bytes). */
  of(bytes: Uint8Array): Uint8Array;
}

function digest<Guards extends Threat>(
  name: string,
  guardsAgainst: Guards,
  sizeBytes: number,
  of: (bytes: Uint8Array) => Uint8Array,
): Digest<Guards> {
  return { name, guardsAgainst, sizeBytes, of };
}

function bigEndian(...words: readonly number[]): Uint8Array {
  const bytes = new Uint8Array(words.length * 4);
  const view = new DataView(bytes.buffer);
  words.forEach((word, i) => {
    view.setUint32(4 * i, word);
  });
  return bytes;
}

const blocks = (compression: Compression) => (bytes: Uint8Array) => digestBlocks(compression, bytes);
const scratch: Hash64 = { high: 0, low: 0 };

export const CRC32: Digest<'errors'> = /* @__PURE__ */ digest('crc32', 'errors', 4, (bytes) =>
  bigEndian(crc32(0, bytes)),
);
export const CRC32C: Digest<'errors'> = /* @__PURE__ */ digest('crc32c', 'errors', 4, (bytes) =>
  bigEndian(crc32c(0, bytes)),
);
export const XXH64: Digest<'errors'> = /* @__PURE__ */ digest('xxh64', 'errors', 8, (bytes) => {
  xxHash64(bytes, scratch);
  return bigEndian(scratch.high, scratch.low);
});
export const MD5: Digest<'errors'> = /* @__PURE__ */ digest('md5', 'errors', 16, /* @__PURE__ */ blocks(md5));
export const SHA1: Digest<'errors'> = /* @__PURE__ */ digest('sha1', 'errors', 20, /* @__PURE__ */ blocks(sha1));
export const SHA256: Digest<'adversaries'> = /* @__PURE__ */ digest(
  'sha256',
  'adversaries',
  32,
  /* @__PURE__ */ blocks(sha256),
);

/**
 * Wraps a native implementation of the digest `like`. For Node.js, `@quorate/env/node` already provides these. Throws
 * `RangeError` if the two implementations disagree on a test input.
 */
export function platformDigest<Guards extends Threat>(
  like: Digest<Guards>,
  of: (bytes: Uint8Array) => Uint8Array,
): Digest<Guards> {
  const probe = Uint8Array.from({ length: 131 }, (_, i) => i);
  if (!sameBytes(like.of(probe), of(probe)))
    throw new RangeError(
      `the platform's digest must be ${like.name}, but it returns a different result for a test input`,
    );
  return digest(like.name, like.guardsAgainst, like.sizeBytes, of);
}

/** Compares two byte strings. The time taken does not depend on where they differ. */
export function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  let difference = 0;
  for (let i = 0; i < a.length; i++) difference |= a[i]! ^ b[i]!;
  return difference === 0;
}

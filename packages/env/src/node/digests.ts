/**
 * MD5, SHA-1 and SHA-256 backed by `node:crypto`, which uses hardware acceleration where available. They are drop-in
 * replacements for the digests in `@quorate/patterns/integrity`, and fall back to those if Node.js refuses an algorithm
 * (MD5 under FIPS 140).
 */
import { hash } from 'node:crypto';
import * as own from '@quorate/patterns/integrity';

export const MD5: own.Digest<'errors'> = /* @__PURE__ */ nodeDigest(own.MD5);
export const SHA1: own.Digest<'errors'> = /* @__PURE__ */ nodeDigest(own.SHA1);
export const SHA256: own.Digest<'adversaries'> = /* @__PURE__ */ nodeDigest(own.SHA256);

/** Builds a digest like `like` on top of `compute`, which returns the hash as a string with one byte per character. */
export function nodeDigest<Guards extends own.Threat>(
  like: own.Digest<Guards>,
  compute: (name: string, bytes: Uint8Array) => string = binaryHash,
): own.Digest<Guards> {
  try {
    compute(like.name, new Uint8Array());
  } catch {
    return like;
  }
  return own.platformDigest(like, (bytes) => bytesOf(compute(like.name, bytes), like.sizeBytes));
}

function binaryHash(name: string, bytes: Uint8Array): string {
  return hash(name, bytes, 'binary');
}

/** Converts a binary string to bytes. Hashing to a string and converting is twice as fast as asking for a `Buffer`. */
function bytesOf(text: string, sizeBytes: number): Uint8Array {
  const bytes = new Uint8Array(sizeBytes);
  for (let i = 0; i < sizeBytes; i++) bytes[i] = text.charCodeAt(i);
  return bytes;
}

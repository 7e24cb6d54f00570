/**
 * Appends a digest to bytes for end-to-end verification, in which the final consumer checks the data rather than each
 * hop. Saltzer, Reed and Clark, "End-to-End Arguments in System Design", 1984.
 */
import { type Digest, sameBytes } from './digest.ts';

/** Returns a copy of `bytes` followed by their digest. O(bytes). */
export function seal(digest: Digest, bytes: Uint8Array): Uint8Array {
  const sealed = new Uint8Array(bytes.length + digest.sizeBytes);
  sealed.set(bytes);
  sealed.set(digest.of(bytes), bytes.length);
  return sealed;
}

/** Verifies the trailing digest and returns a view of the payload, or undefined if verification fails. O(bytes). */
export function unseal(digest: Digest, sealed: Uint8Array): Uint8Array | undefined {
  const length = sealed.length - digest.sizeBytes;
  if (length < 0) return undefined;
  const bytes = sealed.subarray(0, length);
  return sameBytes(digest.of(bytes), sealed.subarray(length)) ? bytes : undefined;
}

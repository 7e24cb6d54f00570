import { isBytes } from '@quorate/patterns/base';
import { SHA256 } from '@quorate/patterns/integrity';
import { hex } from '../world.ts';

const encoder = new TextEncoder();

/** One digest for one list of texts, bytes and values that JSON can hold. */
export function fingerprintOf(parts: readonly unknown[]): string {
  const digests = parts.map((part) => {
    if (isBytes(part)) return hex(SHA256.of(part));
    return hex(SHA256.of(encoder.encode(typeof part === 'string' ? part : (JSON.stringify(part) ?? ''))));
  });
  return digests.length === 1 ? digests[0]! : hex(SHA256.of(encoder.encode(digests.join())));
}

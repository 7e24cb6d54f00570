import { isBytes } from '@quorate/patterns/base';
import { SHA256 } from '@quorate/patterns/integrity';
import { hex } from './random-id.ts';

const encoder = new TextEncoder();

/** From this size, the native hash outweighs its call overhead. */
const NATIVE_FROM_BYTES = 1024;

/** Returns a SHA-256 digest of a list of strings, byte arrays and JSON values. */
export function fingerprintOf(parts: readonly unknown[]): string {
  const digests = parts.map((part) =>
    digestOf(isBytes(part) ? part : encoder.encode(typeof part === 'string' ? part : (JSON.stringify(part) ?? ''))),
  );
  return digests.length === 1 ? digests[0]! : digestOf(encoder.encode(digests.join()));
}

function digestOf(bytes: Uint8Array): string {
  // The native hash accepts less than 2 GiB per call.
  const isNative = bytes.length >= NATIVE_FROM_BYTES && bytes.length < 2 ** 31;
  const native = isNative ? globalThis.process?.getBuiltinModule?.('node:crypto') : undefined;
  return native?.createHash('sha256').update(bytes).digest('hex') ?? hex(SHA256.of(bytes));
}

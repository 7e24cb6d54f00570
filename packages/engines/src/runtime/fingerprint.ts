import { isBytes } from '@quorate/patterns/base';
import { SHA256 } from '@quorate/patterns/integrity';

const encoder = new TextEncoder();

/** The native hash accepts less than 2 GiB per call. No string is that long in UTF-8. */
const NATIVE_MAX_BYTES = 2 ** 31 - 1;

type NativeHash = (algorithm: 'sha256', data: string | Uint8Array, encoding: 'hex') => string;

/** Loaded on first use. Null where the runtime has none. */
let nativeHash: NativeHash | null | undefined;

/** Returns a SHA-256 digest of a list of strings, byte arrays and JSON values. */
export function fingerprintOf(parts: readonly unknown[]): string {
  const digests = parts.map((part) =>
    digestOf(isBytes(part) || typeof part === 'string' ? part : (JSON.stringify(part) ?? '')),
  );
  return digests.length === 1 ? digests[0]! : digestOf(digests.join());
}

function digestOf(data: string | Uint8Array): string {
  if (nativeHash === undefined) nativeHash = globalThis.process?.getBuiltinModule?.('node:crypto')?.hash ?? null;
  if (nativeHash !== null && data.length <= NATIVE_MAX_BYTES) return nativeHash('sha256', data, 'hex');
  return SHA256.of(typeof data === 'string' ? encoder.encode(data) : data).toHex();
}

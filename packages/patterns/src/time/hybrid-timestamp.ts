/**
 * A hybrid logical timestamp. Its 64-bit form is big-endian: 48 bits of milliseconds since the epoch (until the year
 * 10889), then a 16-bit logical counter. Kulkarni, Demirbas, Madappa, Avva, Leone, "Logical Physical Clocks", OPODIS
 * 2014, section 6.
 *
 * The binary and text forms sort in timestamp order. Only `hybridToBigInt` and `hybridFromBigInt` use bigint.
 */
import { assert } from '../base/index.ts';

export interface HybridTimestamp {
  readonly kind: 'timestamp';
  /** Milliseconds since the epoch, an integer from 0 to 2^48 − 1. */
  readonly wallMs: number;
  /** From 0 to 65,535. */
  readonly logical: number;
}

export const WALL_MS_MAX: number = 2 ** 48 - 1;
export const LOGICAL_MAX: number = 0xffff;

/** Creates a timestamp. Throws if a component is out of range. */
export function hybridTimestamp(wallMs: number, logical: number = 0): HybridTimestamp {
  expectHybrid(wallMs, logical);
  return { kind: 'timestamp', wallMs, logical };
}

export function expectHybrid(wallMs: number, logical: number): void {
  assert(
    Number.isInteger(wallMs) && wallMs >= 0 && wallMs <= WALL_MS_MAX,
    'wallMs must be an integer from 0 to 2^48 − 1',
  );
  assert(
    Number.isInteger(logical) && logical >= 0 && logical <= LOGICAL_MAX,
    'logical must be an integer from 0 to 65535',
  );
}

/** Returns a negative number if `a` is earlier, and 0 if both are equal. */
export function compareHybrid(a: HybridTimestamp, b: HybridTimestamp): number {
  return a.wallMs !== b.wallMs ? a.wallMs - b.wallMs : a.logical - b.logical;
}

/** Writes 8 bytes, big-endian. */
export function packHybrid(at: HybridTimestamp, bytes: Uint8Array, offset: number = 0): void {
  const high = Math.floor(at.wallMs / 0x1_0000);
  const middle = at.wallMs % 0x1_0000;
  // Signed shifts are safe here, because each store keeps only the lowest eight bits.
  bytes[offset] = high >> 24;
  bytes[offset + 1] = high >> 16;
  bytes[offset + 2] = high >> 8;
  bytes[offset + 3] = high;
  bytes[offset + 4] = middle >> 8;
  bytes[offset + 5] = middle;
  bytes[offset + 6] = at.logical >> 8;
  bytes[offset + 7] = at.logical;
}

/** Reads a timestamp from 8 bytes. Any 8 bytes are valid. Throws if fewer are available. */
export function unpackHybrid(bytes: Uint8Array, offset: number = 0): HybridTimestamp {
  assert(offset >= 0 && offset + 8 <= bytes.length, 'a packed timestamp takes 8 bytes');
  const high =
    bytes[offset]! * 0x100_0000 + ((bytes[offset + 1]! << 16) | (bytes[offset + 2]! << 8) | bytes[offset + 3]!);
  const wallMs = high * 0x1_0000 + ((bytes[offset + 4]! << 8) | bytes[offset + 5]!);
  return { kind: 'timestamp', wallMs, logical: (bytes[offset + 6]! << 8) | bytes[offset + 7]! };
}

/** Formats a timestamp as 16 lower-case hexadecimal digits, suitable as a sortable key. */
export function hybridToText(at: HybridTimestamp): string {
  return at.wallMs.toString(16).padStart(12, '0') + at.logical.toString(16).padStart(4, '0');
}

/** Parses the output of `hybridToText`. Returns undefined for any other string. */
export function hybridFromText(text: string): HybridTimestamp | undefined {
  if (!/^[0-9a-f]{16}$/.test(text)) return undefined;
  return hybridTimestamp(Number.parseInt(text.slice(0, 12), 16), Number.parseInt(text.slice(12), 16));
}

/** Converts a timestamp to a 64-bit integer. Too slow for hot paths. */
export function hybridToBigInt(at: HybridTimestamp): bigint {
  return (BigInt(at.wallMs) << 16n) | BigInt(at.logical);
}

/** Converts an unsigned 64-bit integer to a timestamp. Throws if it is out of range. */
export function hybridFromBigInt(packed: bigint): HybridTimestamp {
  return hybridTimestamp(Number(packed >> 16n), Number(packed & 0xffffn));
}

/**
 * CRC-32 as used by Ethernet, gzip, zip and PNG: polynomial 0x04C11DB7, reflected, with all ones as the initial value
 * and final XOR. RFC 1952, section 8.
 *
 * Use it for formats that require it. Otherwise prefer `crc32c`, which detects more errors in blocks of a few kilobytes
 * and has hardware support.
 */
import type { Crc } from './crc-folding.ts';
import { slicedCrc, slicingTable } from './crc-slicing.ts';
import { LONG_BYTES, longCrc } from './long-crc.ts';

const POLYNOMIAL = 0xedb88320;
const TABLE: Int32Array = /* @__PURE__ */ slicingTable(POLYNOMIAL, 8);
/**
 * The distances describe the shortest eight-term multiple of the polynomial with no distance below 96. See
 * `foldingCrc`.
 */
const long: Crc = /* @__PURE__ */ longCrc(TABLE, POLYNOMIAL, [117, 121, 138, 146, 157, 173, 190]);

/**
 * Returns the CRC-32 of `bytes[from, to)` as an unsigned 32-bit integer. Pass 0 as `crc` to start, or the previous
 * result to continue. O(to − from).
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/patterns/src/integrity/crc32c.ts.
 */
export function crc32(crc: number, bytes: Uint8Array, from: number = 0, to: number = bytes.length): number {
  return to - from < LONG_BYTES ? slicedCrc(TABLE, crc, bytes, from, to) : long(crc, bytes, from, to);
}

/**
 * CRC-32C (Castagnoli): polynomial 0x1EDC6F41, reflected, with all ones as the initial value and final XOR. RFC 3720,
 * section 12.1.
 *
 * Detects every error of up to three bits in blocks of up to 2^31 bits, and every burst of up to 32 bits. It offers no
 * protection against deliberate tampering.
 */
import type { Crc } from './crc-folding.ts';
import { slicedCrc, slicingTable } from './crc-slicing.ts';
import { LONG_BYTES, longCrc } from './long-crc.ts';

const POLYNOMIAL = 0x82f63b78;
const TABLE: Int32Array = /* @__PURE__ */ slicingTable(POLYNOMIAL, 8);
/**
 * The distances describe the shortest eight-term multiple of the polynomial with no distance below 96. See
 * `foldingCrc`.
 */
const long: Crc = /* @__PURE__ */ longCrc(TABLE, POLYNOMIAL, [120, 121, 134, 142, 144, 176, 180]);

/**
 * Returns the CRC-32C of `bytes[from, to)` as an unsigned 32-bit integer. Pass 0 as `crc` to start, or the previous
 * result to continue. O(to − from).
 */
export function crc32c(crc: number, bytes: Uint8Array, from: number = 0, to: number = bytes.length): number {
  return to - from < LONG_BYTES ? slicedCrc(TABLE, crc, bytes, from, to) : long(crc, bytes, from, to);
}

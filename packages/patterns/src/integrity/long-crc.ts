import { type Crc, foldingCrc, PIECE_BYTES } from './crc-folding.ts';
import { slicedCrc } from './crc-slicing.ts';

/** The input size from which WebAssembly is faster despite the copy into its memory. */
export const LONG_BYTES: number = 256;

/**
 * Creates a CRC function for inputs of any length. It uses `foldingCrc` if WebAssembly is available, and `table`
 * otherwise.
 */
export function longCrc(table: Int32Array, polynomial: number, distancesBytes: readonly number[]): Crc {
  let fold: Crc | 'unavailable' | undefined;
  return (crc, bytes, from, to) => {
    // Compile on first use, because many programs have only short inputs.
    fold ??= foldingCrc(polynomial, distancesBytes) ?? 'unavailable';
    if (fold === 'unavailable') return slicedCrc(table, crc, bytes, from, to);
    let [c, at] = [crc, from];
    for (let end = at; to - at >= LONG_BYTES; at = end) {
      end = Math.min(at + PIECE_BYTES, to);
      c = fold(c, bytes, at, end);
    }
    return slicedCrc(table, c, bytes, at, to);
  };
}

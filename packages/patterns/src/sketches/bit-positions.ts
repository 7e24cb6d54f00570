/**
 * Derives a key's k Bloom filter positions from one 64-bit hash by enhanced double hashing (Kirsch and Mitzenmacher,
 * "Less Hashing, Same Performance", 2006; Dillinger and Manolios, "Bloom Filters in Probabilistic Verification", 2004,
 * section 5.2). The step grows on each iteration, so no value of the second hash makes all positions coincide.
 *
 *     for (let i = 0, x = low, y = high; i < k; i++) { position(x, scale); x = (x + y) | 0; y = (y + i + 1) | 0; }
 */

/** Maps a 32-bit integer uniformly to [0, size), where `scale` is size / 2^32. Accurate for sizes up to 2^32. */
export function position(x: number, scale: number): number {
  return Math.floor((x >>> 0) * scale);
}

/** Throws `RangeError` if the number of bits (or counters) or of hashes is out of range. */
export function expectShape(size: number, hashes: number): void {
  if (!Number.isInteger(size) || size < 1 || size > 2 ** 32)
    throw new RangeError(`size must be an integer from 1 to 2^32, not ${size}`);
  if (!Number.isInteger(hashes) || hashes < 1 || hashes > 64)
    throw new RangeError(`hashes must be an integer from 1 to 64, not ${hashes}`);
}

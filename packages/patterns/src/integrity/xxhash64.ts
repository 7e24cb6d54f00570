import type { Hash64 } from './hash64.ts';
import { type Stripes, stripesKernelOr } from './xxhash64-kernel.ts';
import { lanes, plainStripes, xxHash64By } from './xxhash64-plain.ts';

/** The input size from which WebAssembly is faster despite the copy into its memory. */
const LONG_BYTES = 128;

const longStripes: Stripes = /* @__PURE__ */ stripesKernelOr(plainStripes, lanes);
const stripes: Stripes = (bytes, from, end) =>
  end - from < LONG_BYTES ? plainStripes(bytes, from, end) : longStripes(bytes, from, end);

/**
 * Writes the xxHash64 of `bytes[from, to)` into `out`. `seed` is an integer from 0 to 2^53 − 1. O(to − from), with no
 * allocation. Long inputs use WebAssembly if it is available.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/patterns/src/integrity/crc32c.ts.
 */
export function xxHash64(
  bytes: Uint8Array,
  out: Hash64,
  seed: number = 0,
  from: number = 0,
  to: number = bytes.length,
): void {
  // Reject a fractional seed, which would be silently truncated. The usual seed of 0 costs only one comparison.
  if (seed !== 0 && !Number.isInteger(seed)) throw new RangeError(`seed must be an integer, not ${seed}`);
  xxHash64By(stripes, bytes, out, seed, from, to);
}

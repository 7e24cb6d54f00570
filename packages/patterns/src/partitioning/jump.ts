/**
 * Jump consistent hash: maps a key to one of `buckets` buckets without a table. Adding buckets moves the minimum number
 * of keys, and only to the new buckets. Lamping and Veach, "A Fast, Minimal Memory, Consistent Hash Algorithm", 2014,
 * figure 1. It uses the paper's linear congruential generator in 32-bit arithmetic, so results match other
 * implementations.
 *
 * Only the last bucket can be removed. It suits numbered shards that are appended, but not nodes that can fail.
 */
import { multiplyHigh } from '../integrity/hash64.ts';
import { hashKey } from './key-hash.ts';

// The multiplier of the paper's generator, 2862933555777941757, as two 32-bit halves.
const FACTOR_HIGH = 0x27bb2ee6;
const FACTOR_LOW = 0x87b0b0fd;
const SECOND_SEED = 0x9e3779b9;

/**
 * Returns the bucket, from 0 to `buckets` − 1, of a 64-bit key given as two 32-bit halves. Throws `RangeError` unless
 * `buckets` is an integer from 1 to 2^31 − 1. Expected O(log buckets); allocates nothing.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/leaderless/partitions/placement/ring.ts.
 */
export function jump(keyHigh: number, keyLow: number, buckets: number): number {
  if (!Number.isInteger(buckets) || buckets < 1 || buckets > 0x7fff_ffff)
    throw new RangeError(`buckets must be a whole number from 1 to 2^31 - 1, got ${buckets}`);
  let high = keyHigh | 0;
  let low = keyLow | 0;
  let bucket = 0;
  for (let next = 0; next < buckets;) {
    bucket = next;
    // key = key · FACTOR + 1 modulo 2^64
    const carried = (multiplyHigh(low, FACTOR_LOW) + Math.imul(high, FACTOR_LOW) + Math.imul(low, FACTOR_HIGH)) | 0;
    low = (Math.imul(low, FACTOR_LOW) + 1) | 0;
    high = low === 0 ? (carried + 1) | 0 : carried;
    next = Math.floor((bucket + 1) * (0x8000_0000 / ((high >>> 1) + 1)));
  }
  return bucket;
}

/** Returns the bucket of a string key, using two 32-bit hashes of it. Throws like {@link jump}. */
export function jumpKey(key: string, buckets: number): number {
  return jump(hashKey(key), hashKey(key, SECOND_SEED), buckets);
}

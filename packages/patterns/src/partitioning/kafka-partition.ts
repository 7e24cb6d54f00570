/**
 * The default partitioner of Kafka's Java client, for programs that must agree with it. It takes the MurmurHash2 of the
 * key's bytes, clears the sign bit, and reduces it modulo the partition count (`BuiltInPartitioner.partitionForKey` in
 * Kafka 3.3 and later; the hash is unchanged since 0.8).
 *
 * Other clients differ. librdkafka uses CRC-32, and some JavaScript clients keep the sign bit, which matters if the
 * partition count is not a power of two.
 *
 * For your own keys, prefer `partitionOf`, whose hash mixes better.
 */
import { isBytes, textKey } from '../base/index.ts';

const SEED = 0x9747b28c;
const M = 0x5bd1e995;

const encoder: TextEncoder = new TextEncoder();
/** Allocating the bytes of a short key would take longer than hashing them. */
const scratch = new Uint8Array(768);

/**
 * Returns Kafka's hash of a key, from 0 to 2^31 − 1. Strings are hashed as UTF-8, as by `StringSerializer`. O(key
 * length).
 */
export function kafkaHash(key: string | Uint8Array): number {
  if (isBytes(key)) return murmur2(key, key.length);
  const text = textKey(key);
  const bytes = 3 * text.length <= scratch.length ? scratch : new Uint8Array(3 * text.length);
  return murmur2(bytes, encoder.encodeInto(text, bytes).written);
}

function murmur2(bytes: Uint8Array, length: number): number {
  const whole = length & ~3;
  let h = SEED ^ length;
  for (let i = 0; i < whole; i += 4) {
    let k = Math.imul(bytes[i]! | (bytes[i + 1]! << 8) | (bytes[i + 2]! << 16) | (bytes[i + 3]! << 24), M);
    k = Math.imul(k ^ (k >>> 24), M);
    h = Math.imul(h, M) ^ k;
  }
  if (whole < length) {
    for (let i = length - 1; i >= whole; i--) h ^= bytes[i]! << (8 * (i - whole));
    h = Math.imul(h, M);
  }
  h = Math.imul(h ^ (h >>> 13), M);
  return (h ^ (h >>> 15)) & 0x7fffffff;
}

/**
 * Returns a key's partition in a topic with `count` partitions. Throws `RangeError` unless `count` is a positive
 * integer.
 */
export function kafkaPartitionOf(key: string | Uint8Array, count: number): number {
  if (!Number.isSafeInteger(count) || count < 1)
    throw new RangeError(`a topic must have 1 partition or more, got ${count}`);
  return kafkaHash(key) % count;
}

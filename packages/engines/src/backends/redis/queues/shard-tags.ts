/**
 * Chooses the hash tags of a queue's shards, so that the shards are spaced evenly over a Redis Cluster's hash slots.
 */
import { hashKey } from '@quorate/patterns/partitioning';
import { LruMap } from '@quorate/patterns/resilience';
import type { Shard } from '../../queue-shards/shard-store.ts';

const SLOTS = 16_384;
const TAGS_REMEMBERED = 10_000;

const encoder = new TextEncoder();
const tags = /* @__PURE__ */ new LruMap<string>(TAGS_REMEMBERED);

/** Adds one byte to a CRC-16/XMODEM checksum. Redis Cluster derives the hash slot of a key from this checksum. */
function crc16(crc: number, byte: number): number {
  let next = crc ^ (byte << 8);
  for (let bit = 0; bit < 8; bit++) next = (next << 1) ^ (next & 0x8000 ? 0x11021 : 0);
  return next;
}

/** Returns the slot of a key in a Redis Cluster. */
export function slotOfKey(key: string): number {
  const tag = /^[^{]*\{([^}]+)\}/.exec(key)?.[1];
  return encoder.encode(tag ?? key).reduce(crc16, 0) % SLOTS;
}

/**
 * Returns the Redis Cluster hash slot of a shard. The first shard's slot depends on the queue's name, so that the
 * shards of different queues do not all land in the same slots.
 */
export const slotOfShard = ({ queue, index, count }: Shard): number =>
  (hashKey(queue) + Math.floor((index * SLOTS) / count)) % SLOTS;

/**
 * Returns the Redis Cluster hash tag for the keys of a shard: `<prefix>/shard/<number>`. The number is the smallest one
 * that makes the tag hash to the slot `slotOfShard(shard)`.
 */
export function tagOfShard(prefix: string, shard: Shard): string {
  const slot = slotOfShard(shard);
  const known = tags.get(`${slot} ${prefix}`);
  if (known !== undefined) return known;
  const start = `${prefix}/shard/`;
  const crcOfStart = encoder.encode(start).reduce(crc16, 0);
  const slotOf = (digits: string): number => {
    let crc = crcOfStart;
    for (let at = 0; at < digits.length; at++) crc = crc16(crc, digits.charCodeAt(at));
    return crc % SLOTS;
  };
  let number = 0;
  while (slotOf(number.toString(36)) !== slot) number++;
  const tag = start + number.toString(36);
  tags.set(`${slot} ${prefix}`, tag);
  return tag;
}

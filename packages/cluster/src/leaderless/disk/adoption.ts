/**
 * Merges the data directory of a process that has gone, as if the two processes had run anti-entropy. It is streamed,
 * because there may not be memory for both copies. Partitions are left out, because they belong to the process that
 * stored them.
 */
import type { ByteReader } from '@quorate/patterns/base';
import { isBlock, type Records } from '../records/records.ts';
import { type ReadMode, readInto } from './content.ts';
import { partsInLog, type Storage } from './durable-content.ts';
import { REPLICATED_GROUP, storedUpdates } from './replicated-data.ts';
import { isAboutShares } from './shares.ts';
import { partsIn } from './snapshot.ts';

const KEYS_AT_ONCE = 256;

/**
 * Yields after each slice, and does no work after the last. It then throws `TypeError` if any stores were skipped
 * because they have another type there.
 */
export async function* adoption(own: Records, left: Storage): AsyncGenerator<void> {
  const others = new Set<string>();
  let keys = 0;
  const read = (from: ByteReader, mode: ReadMode): void => {
    while (from.remaining > 0)
      for (const change of storedUpdates(from, mode)) {
        if ((own.kindOf(change.namespace) ?? change.kind) === change.kind) own.receive(change);
        else others.add(change.namespace);
        keys += isBlock(change) ? change.count : 1;
      }
  };
  const hasSlice = (): boolean => {
    own.takeCorrections();
    if (keys < KEYS_AT_ONCE) return false;
    keys = 0;
    return true;
  };
  for await (const part of storedParts(left)) {
    readInto({ read }, part, false);
    if (hasSlice()) yield;
  }
  for (let bucket = 0; bucket < own.buckets; bucket++) {
    keys += applyTombstones(own, bucket);
    if (hasSlice()) yield;
  }
  yield;
  if (others.size > 0) throw new TypeError(`${[...others].join(', ')}: stored there with another type`);
}

async function* storedParts({ snapshots, log }: Storage): AsyncGenerator<Uint8Array> {
  const reader = await snapshots.open(REPLICATED_GROUP);
  try {
    if (reader !== undefined) yield* partsIn(reader);
  } finally {
    await reader?.[Symbol.asyncDispose]();
  }
  yield* partsInLog(log.recovered.get(REPLICATED_GROUP));
}

/**
 * Applies tombstones to a bucket, because they may be all that is left of keys deleted in the other directory. Returns
 * the number of keys.
 */
function applyTombstones(own: Records, bucket: number): number {
  const entries = [...own.bucket(bucket)];
  for (const entry of entries) {
    const { namespace, kind, key } = entry;
    if (isAboutShares(namespace) || !own.mayBeGone(kind)) continue;
    const { state } = entry;
    const marked = own.gone.applyTo(kind, state);
    if (marked !== state) own.take(own.namespace(namespace, kind), key, marked);
  }
  return entries.length;
}

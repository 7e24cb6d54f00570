import type { StateView } from '@quorate/cluster/core';
import { coreError } from '@quorate/cluster/core';
import { crc32c } from '@quorate/patterns/integrity';
import { History } from './history.ts';
import { VersionItem } from './version-item.ts';

/** The number of bytes to hash before yielding, which takes well under a millisecond. */
const SLICE_BYTES = 128 * 1024;

/** The name of etcd's key bucket, which is the first input to the hash. */
const BUCKET = Buffer.from('key');

/**
 * Computes etcd's `HashKV`: the CRC-32C of the key bucket up to `revision`, where 0 means the current revision. It
 * equals the hash of an etcd with the same history. Yields periodically.
 */
export function* hashAsEtcd(view: StateView, revision: number): Generator<undefined, number> {
  if (revision > view.revision) throw coreError('future-revision');
  if (revision > 0 && revision <= view.compactRevision) throw coreError('compacted');
  // A negative revision covers no keys.
  if (revision < 0) return crc32c(0, BUCKET);
  const upTo = revision === 0 ? view.revision : revision;
  const history = yield* History.gather(view, upTo);
  const item = new VersionItem();
  let buffer = Buffer.alloc(2 * SLICE_BYTES);
  let hash = crc32c(0, BUCKET);
  let length = 0;
  for (const placed of history.versions(upTo)) {
    const { keyBytes, valueBytes } = item.of(placed);
    const needed = length + keyBytes + valueBytes;
    if (needed > buffer.length) buffer = Buffer.concat([buffer.subarray(0, length)], needed);
    item.write(buffer, length);
    length = needed;
    if (length < SLICE_BYTES) continue;
    hash = crc32c(hash, buffer.subarray(0, length));
    length = 0;
    yield undefined;
  }
  return crc32c(hash, buffer.subarray(0, length));
}

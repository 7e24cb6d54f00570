import { exactLeaseId, leaseIdOf } from '@quorate/cluster/core';
import type { ForeignVersion } from '@quorate/cluster/core/machine';
import { damaged } from '../bolt/errors.ts';
import type { StoredItem } from '../bolt/file-reader.ts';
import { bytes, int64, integerType, spec } from '../protobuf/fields.ts';
import { message } from '../protobuf/message.ts';
import { ProtobufError } from '../protobuf/reader.ts';
import { placeIn, REVISION_BYTES, TOMBSTONE_BYTES, TOMBSTONE_MARK } from './revision-bytes.ts';

/** etcd accepts negative lease ids, whose sign bit is dropped here. */
const STORED_LEASE = integerType({
  kind: 'int',
  read: (reader) => leaseIdOf(BigInt.asUintN(63, BigInt(reader.uint64()))),
  writeValue: (writer, id) => writer.int64(exactLeaseId(id)),
});

type StoredKeyValue = Pick<ForeignVersion, 'key' | 'createRevision' | 'version' | 'value' | 'lease'>;
const StoredKeyValue = message<StoredKeyValue>('KeyValue', {
  key: bytes(1),
  createRevision: int64(2),
  version: int64(4),
  value: bytes(5),
  lease: spec(6, STORED_LEASE),
});

/** Returns the revision encoded in the key of an item of etcd's `key` bucket. */
export function revisionOf({ key, page }: StoredItem): number {
  const isWhole =
    key.length === REVISION_BYTES || (key.length === TOMBSTONE_BYTES && key[REVISION_BYTES] === TOMBSTONE_MARK);
  const revision = isWhole ? key.readBigUInt64BE(0) : 0n;
  if (revision > 0n && revision <= BigInt(Number.MAX_SAFE_INTEGER)) return Number(revision);
  throw damaged(page, `the key ${key.subarray(0, 32).toString('hex')} is not a revision`);
}

function placeOf({ key, page }: StoredItem): number {
  const place = placeIn(key);
  if (Number.isSafeInteger(place)) return place;
  throw damaged(page, `the key ${key.toString('hex')} is not a revision`);
}

export const isTombstone = ({ key }: StoredItem): boolean => key.length === TOMBSTONE_BYTES;

/** Decodes an item of the `key` bucket. For a tombstone, only the key and the revision are meaningful. */
export function readVersion(item: StoredItem): ForeignVersion {
  const revision = revisionOf(item);
  const place = placeOf(item);
  let version: ForeignVersion;
  try {
    version = { ...StoredKeyValue.decode(item.value), revision, place };
  } catch (error) {
    if (!(error instanceof ProtobufError)) throw error;
    throw damaged(item.page, `revision ${revision} cannot be read: ${error.message}`);
  }
  if (isTombstone(item)) return { ...version, createRevision: 0, version: 0, lease: 0 };
  const { createRevision, version: count } = version;
  const isPossible = createRevision >= 1 && createRevision <= revision && Number.isSafeInteger(count) && count >= 1;
  if (!isPossible)
    throw damaged(
      item.page,
      `revision ${revision} has an impossible version (${count}) or creation revision (${createRevision})`,
    );
  return version;
}

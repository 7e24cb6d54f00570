import { leaseIdOf } from '@quorate/cluster/core';
import type { ForeignVersion } from '@quorate/cluster/core/machine';
import { damaged } from '../bolt/errors.ts';
import type { StoredItem } from '../bolt/file-reader.ts';
import { ProtobufError, Reader } from '../protobuf/reader.ts';
import { placeIn, REVISION_BYTES, TOMBSTONE_BYTES, TOMBSTONE_MARK } from './revision-bytes.ts';

const EMPTY: Uint8Array = new Uint8Array(0);
const LEASE_FIELD = 6;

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
  const version = { key: EMPTY, value: EMPTY, revision, createRevision: 0, version: 0, lease: 0, place: placeOf(item) };
  try {
    const reader = new Reader(item.value);
    while (reader.pos < reader.end) readField(reader, reader.tag(), version);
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

type Draft = { -readonly [K in keyof ForeignVersion]: ForeignVersion[K] };

function readField(reader: Reader, tag: number, draft: Draft): void {
  switch (tag) {
    case 0x0a:
      draft.key = reader.bytes();
      return;
    case 0x10:
      draft.createRevision = reader.int64();
      return;
    case 0x20:
      draft.version = reader.int64();
      return;
    case 0x2a:
      draft.value = reader.bytes();
      return;
    case LEASE_FIELD * 8:
      draft.lease = leaseIdOf(BigInt.asUintN(63, reader.uint64Exact()));
      return;
    default:
      reader.skip(tag);
  }
}

/** Builds the buckets that etcd's database would contain for the same keys, leases and users. */
import { exactLeaseId, type MemberStatus, type StateView, type StoredUsers } from '@quorate/cluster/core';
import type { BoltBucket } from '../bolt/file-writer.ts';
import { peerUrlOf } from '../peer-url.ts';
import { int64 } from '../protobuf/fields.ts';
import { leaseId } from '../protobuf/ids.ts';
import { encode, type MessageType, message } from '../protobuf/message.ts';
import { STORED_VERSION } from '../version.ts';
import { bucketOf, type Entry } from './bucket-of.ts';
import type { History } from './history.ts';
import { REVISION_BYTES, writeRevision, writeUint64 } from './revision-bytes.ts';
import { usersBuckets } from './users-buckets.ts';
import { VersionItem } from './version-item.ts';

export interface StoredLease {
  readonly id: number;
  readonly ttl: number;
  readonly remainingTtl: number;
}
export const StoredLease: MessageType<StoredLease> = message('Lease', {
  id: leaseId(1, 'ID'),
  ttl: int64(2, 'TTL'),
  remainingTtl: int64(3, 'RemainingTTL'),
});

/** Buckets that etcd requires even if they are empty. */
const OTHERS: readonly string[] = ['alarm', 'members_removed'];
const NO_USERS: StoredUsers = { enabled: false, authRevision: 1, users: [], roles: [] };

export function stateBuckets(
  view: StateView,
  history: History,
  members: readonly MemberStatus[],
  hasSecurePeers: boolean,
): readonly BoltBucket[] {
  return [
    keyBucket(history),
    bucketOf('meta', metaEntries(view)),
    bucketOf('lease', leaseEntries(view)),
    bucketOf('cluster', [[Buffer.from('clusterVersion'), Buffer.from(STORED_VERSION)]]),
    bucketOf(
      'members',
      members.map((member) => memberEntry(member, peerUrlOf(member, hasSecurePeers))),
    ),
    ...usersBuckets(view.storedUsers ?? NO_USERS),
    ...OTHERS.map((name) => bucketOf(name, [])),
  ];
}

function keyBucket(history: History): BoltBucket {
  return {
    name: 'key',
    *items() {
      const item = new VersionItem();
      for (const placed of history.versions()) yield item.of(placed);
    },
  };
}

function metaEntries({ appliedIndex, compactRevision }: StateView): Entry[] {
  const index = Buffer.alloc(8);
  writeUint64(index, 0, appliedIndex);
  const entries: Entry[] = [[Buffer.from('consistent_index'), index]];
  if (compactRevision < 0) return entries;
  const revision = Buffer.alloc(REVISION_BYTES);
  writeRevision(revision, 0, compactRevision, 0);
  for (const name of ['finishedCompactRev', 'scheduledCompactRev']) entries.push([Buffer.from(name), revision]);
  return entries;
}

function leaseEntries({ leases }: StateView): Entry[] {
  return leases.map(({ id, ttlSeconds }) => {
    const key = Buffer.alloc(8);
    key.writeBigUInt64BE(exactLeaseId(id));
    return [key, encode(StoredLease, { id, ttl: ttlSeconds, remainingTtl: 0 })];
  });
}

function memberEntry({ id, name, clientUrls, isLearner }: MemberStatus, peerUrl: string): Entry {
  const member = {
    id,
    peerURLs: [peerUrl],
    ...(isLearner && { isLearner }),
    name,
    clientURLs: clientUrls,
  };
  return [Buffer.from(id.toString(16)), Buffer.from(JSON.stringify(member))];
}

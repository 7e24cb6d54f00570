/** Converts an etcd database file, as written by `etcdctl snapshot save`, to a Quorate snapshot. */
import type { StoredUsers } from '@quorate/cluster/core';
import { leaseIdOf } from '@quorate/cluster/core';
import { type ForeignState, type ForeignVersion, foreignSnapshot } from '@quorate/cluster/core/machine';
import { binaryFromBytes } from '@quorate/patterns/base';
import { damaged } from '../bolt/errors.ts';
import { BoltFileReader, type StoredItem } from '../bolt/file-reader.ts';
import type { BoltSource } from '../bolt/meta.ts';
import { ProtobufError } from '../protobuf/reader.ts';
import { REVISION_BYTES, writeRevision } from './revision-bytes.ts';
import { StoredLease } from './state-buckets.ts';
import { isTombstone, readVersion, revisionOf } from './stored-version.ts';
import { readUsers } from './users-buckets.ts';

/** The number of versions to scan before yielding to the event loop. */
const SCAN_SLICE = 4096;

/** Reads the database file of any etcd 3.x release. For any input, it either yields versions or throws `BoltError`. */
export class DatabaseReader implements ForeignState {
  readonly revision: number;
  readonly compactRevision: number;
  readonly leases: readonly { readonly id: number; readonly ttlSeconds: number }[];
  readonly storedUsers: StoredUsers;
  readonly #file: BoltFileReader;
  /** Set if the file was saved during a compaction: each key's last revision at or before the compact revision. */
  #kept: ReadonlyMap<string, number> | undefined;

  constructor(source: BoltSource) {
    this.#file = new BoltFileReader(source);
    const { finished, scheduled } = this.#compactions();
    this.compactRevision = Math.max(finished, scheduled);
    const last = this.#file.last('key');
    this.revision = Math.max(1, this.compactRevision, last === undefined ? 1 : revisionOf(last));
    this.leases = this.#readLeases();
    this.storedUsers = readUsers(this.#file);
    if (scheduled > finished) this.#kept = this.#lastUpTo(scheduled);
  }

  /** The names of the users in the file. */
  get users(): readonly string[] {
    return this.storedUsers.users.map(({ name }) => name);
  }

  snapshot(): AsyncIterable<Uint8Array> {
    return foreignSnapshot(this);
  }

  *base(): Generator<ForeignVersion | undefined, void> {
    let scanned = 0;
    for (const item of this.#file.items('key')) {
      const revision = revisionOf(item);
      if (revision >= this.compactRevision) return;
      scanned += 1;
      if (scanned % SCAN_SLICE === 0) yield undefined;
      if (isTombstone(item)) continue;
      const version = readVersion(item);
      if (this.#kept === undefined || this.#kept.get(binaryFromBytes(version.key)) === revision) yield version;
    }
  }

  *changes(): Generator<ForeignVersion, void> {
    const from = Buffer.alloc(REVISION_BYTES);
    writeRevision(from, 0, Math.max(0, this.compactRevision), 0);
    for (const item of this.#file.items('key', from)) {
      if (revisionOf(item) >= this.compactRevision) yield this.#change(item);
    }
  }

  #change(item: StoredItem): ForeignVersion {
    const version = readVersion(item);
    if (version.revision <= this.revision) return version;
    throw damaged(item.page, `revision ${version.revision} is greater than the last revision, ${this.revision}`);
  }

  #compactions(): { readonly finished: number; readonly scheduled: number } {
    const found = new Map(Array.from(this.#file.items('meta'), (item) => [item.key.toString('latin1'), item]));
    const revision = (name: string): number => {
      const item = found.get(name);
      return item === undefined ? -1 : revisionOf({ ...item, key: item.value });
    };
    return { finished: revision('finishedCompactRev'), scheduled: revision('scheduledCompactRev') };
  }

  #lastUpTo(revision: number): ReadonlyMap<string, number> {
    const last = new Map<string, number>();
    for (const item of this.#file.items('key')) {
      const at = revisionOf(item);
      if (at > revision) break;
      last.set(binaryFromBytes(readVersion(item).key), at);
    }
    return last;
  }

  #readLeases(): { readonly id: number; readonly ttlSeconds: number }[] {
    return Array.from(this.#file.items('lease'), ({ key, value, page }) => {
      if (key.length !== 8) throw damaged(page, `${key.toString('hex')} is not a valid lease id`);
      const id = leaseIdOf(BigInt.asUintN(63, key.readBigUInt64BE(0)));
      return { id, ttlSeconds: ttlOf(value, page) };
    });
  }
}

function ttlOf(value: Buffer, page: number): number {
  try {
    const { ttl } = StoredLease.decode(value);
    if (Number.isSafeInteger(ttl) && ttl >= 1) return ttl;
    throw damaged(page, `a lease has the invalid TTL ${ttl}`);
  } catch (error) {
    if (!(error instanceof ProtobufError)) throw error;
    throw damaged(page, `a lease cannot be read: ${error.message}`);
  }
}

import type { ByteWriter } from '@quorate/patterns/base';
import { PLACES_SINCE } from '../../commands/common-version.ts';
import { writeLeaseId } from '../../protocol/lease-id.ts';
import type { StoredUsers } from '../state-view.ts';
import { recordsOf } from './snapshot-users.ts';
import { snapshotChunks, type WrittenVersion } from './snapshot-writer.ts';

/** A version of a key as another system has kept it. */
export interface ForeignVersion {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly revision: number;
  /** 0 where the key was deleted. */
  readonly createRevision: number;
  /** 0: deleted. */
  readonly version: number;
  /** 0: none. */
  readonly lease: number;
  /** How many changes its revision had before it: 0 if nothing is said. */
  readonly place?: number;
}

/** Keys with their history, leases, and users, from another system. All numbers are safe integers, and ids of leases what `leaseIdOf` makes of them. */
export interface ForeignState {
  /** Not below any of a version. */
  readonly revision: number;
  /** −1 when nothing was ever compacted. */
  readonly compactRevision: number;
  readonly leases: readonly { readonly id: number; readonly ttlSeconds: number }[];
  /** Their passwords must have been hashed with bcrypt. */
  readonly storedUsers?: StoredUsers;
  /** The versions in force at the compact revision that are older than it, in any order: one of each key, and no deletions. `undefined` is a pause. */
  base(): Iterable<ForeignVersion | undefined>;
  /** All changes from the compact revision on, in order. */
  changes(): Iterable<ForeignVersion>;
}

/** A snapshot like one of ours: to be summed up, or to found a cluster with. What `state` throws comes out of it. */
export function foreignSnapshot(state: ForeignState): AsyncIterable<Uint8Array> {
  const { revision, compactRevision, leases, storedUsers } = state;
  const users = storedUsers === undefined ? [] : recordsOf(storedUsers);
  const version = new ForeignRecord();
  function* records(versions: Iterable<ForeignVersion | undefined>): Generator<WrittenVersion | undefined, void> {
    for (const one of versions) yield one === undefined ? undefined : version.of(one);
  }
  const chunks = snapshotChunks({
    store: {
      ...{ revision, compactRevision },
      base: () => records(state.base()),
      changes: () => records(state.changes()) as Iterable<WrittenVersion>,
      release() {},
    },
    leases,
    // Ids are made from it; it begins above what the other system may have given out.
    ordinal: revision,
    ...{ appliedIndex: 0, epoch: 0, members: [], alarms: [], sessions: [], epochs: [], users },
    commonVersion: PLACES_SINCE,
    placesFrom: 0,
  });
  return kept(chunks);
}

/** Whoever reads a state out of them keeps the values where they are, and our own chunks are written over by the next one. */
async function* kept(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  for await (const chunk of chunks) yield chunk.slice();
}

class ForeignRecord implements WrittenVersion {
  #version: ForeignVersion = undefined as unknown as ForeignVersion;

  of(version: ForeignVersion): this {
    this.#version = version;
    return this;
  }

  get revision(): number {
    return this.#version.revision;
  }

  get place(): number {
    return this.#version.place ?? 0;
  }

  writeTo(writer: ByteWriter): void {
    const { key, value, createRevision, revision, version, lease } = this.#version;
    writer.bytes(key);
    writer.bytes(value);
    for (const number of [createRevision, revision, version]) writer.uint(number);
    writeLeaseId(writer, lease);
  }
}

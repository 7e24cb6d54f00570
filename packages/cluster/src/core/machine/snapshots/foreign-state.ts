import type { ByteWriter } from '@quorate/patterns/base';
import { PLACES_SINCE } from '../../../commands/common-version.ts';
import { writeLeaseId } from '../../../protocol/lease-id.ts';
import type { StoredUsers } from '../../state-view.ts';
import { recordsOf } from './snapshot-users.ts';
import { snapshotChunks, type WrittenVersion } from './snapshot-writer.ts';

/** A version of a key imported from another system. */
export interface ForeignVersion {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly revision: number;
  /** The revision at which the key was created, or 0 for a deletion. */
  readonly createRevision: number;
  /** The number of puts since the key was created, or 0 for a deletion. */
  readonly version: number;
  /** The id of the key's lease, or 0 if it has none. */
  readonly lease: number;
  /** The change's position within its revision. Default 0. */
  readonly place?: number;
}

/**
 * Keys with their history, leases and users, imported from another system. Numbers are safe integers, and lease ids
 * come from `leaseIdOf`.
 */
export interface ForeignState {
  /** The current revision. No version may have a higher one. */
  readonly revision: number;
  /** The compact revision, or −1 if nothing was ever compacted. */
  readonly compactRevision: number;
  readonly leases: readonly { readonly id: number; readonly ttlSeconds: number }[];
  /** The users and roles. Their password hashes must be bcrypt hashes. */
  readonly storedUsers?: StoredUsers;
  /**
   * The versions that were current at the compact revision and are older than it: one per key, no deletions, in any
   * order. Yield `undefined` now and then to let the event loop run.
   */
  base(): Iterable<ForeignVersion | undefined>;
  /** All changes from the compact revision on, in order. */
  changes(): Iterable<ForeignVersion>;
}

/** Encodes imported state as a snapshot, for a summary or a new cluster. Errors thrown by `state` propagate. */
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
    // New lease and session ids are derived from `ordinal`. Start above those that the other system may have issued.
    ordinal: revision,
    ...{ appliedIndex: 0, epoch: 0, members: [], alarms: [], sessions: [], epochs: [], users },
    commonVersion: PLACES_SINCE,
    placesFrom: 0,
    gaps: [],
    hasOpenGap: false,
  });
  return kept(chunks);
}

/** Copies each chunk, because the snapshot reader keeps pointing into chunks and the writer reuses its buffer. */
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

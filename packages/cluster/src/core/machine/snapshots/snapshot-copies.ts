import type { EpochRecord } from '../../../protocol/epoch-records.ts';
import { CoreError } from '../../../protocol/errors.ts';
import { PROTOCOL_VERSION } from '../../../wire/index.ts';
import { ALL_KEYS } from '../keys/key-range.ts';
import type { CoreState } from '../state.ts';
import { hashKeySpace } from '../state-hash.ts';
import { readSnapshot } from './snapshot-reader.ts';
import { withoutSecret } from './snapshot-users.ts';
import { freezeState, snapshotChunks } from './snapshot-writer.ts';

/** A summary of a backup's content. */
export interface SnapshotSummary {
  readonly revision: number;
  /** The compact revision, or −1 if nothing was ever compacted. */
  readonly compactRevision: number;
  /** The index of the last log entry that the backup contains. */
  readonly appliedIndex: number;
  /** The term whose leader was responsible for lease expiry. */
  readonly leaseEpoch: number;
  /** The number of keys that exist at `revision`. */
  readonly keys: number;
  readonly leases: number;
  readonly users: number;
  readonly roles: number;
  /** Whether authentication is enabled. */
  readonly usersEnabled: boolean;
  /** The size of keys, values and their overhead, which counts against the quota. */
  readonly sizeBytes: number;
  /** The hash of all readable versions, as `Core.hash` returns it for that revision. */
  readonly hash: number;
}

/** Reads and summarises a whole snapshot. The chunks must not be modified. Rejects with `corrupt` if it is invalid. */
export async function summarizeSnapshot(chunks: AsyncIterable<Uint8Array>): Promise<SnapshotSummary> {
  const state = await readSnapshot(chunks);
  const { space, leases, appliedIndex, users } = state;
  const keys = space.countNow(ALL_KEYS);
  const { revision, compactRevision, sizeBytes } = space;
  const { epoch, size } = leases;
  return {
    revision,
    compactRevision,
    appliedIndex,
    leaseEpoch: epoch,
    keys,
    leases: size,
    users: users.users.length,
    roles: users.roles.length,
    usersEnabled: users.enabled,
    sizeBytes,
    hash: hashOf(space),
  };
}

function hashOf(space: Parameters<typeof hashKeySpace>[0]): number {
  const slices = hashKeySpace(space, 0);
  for (;;) {
    const { value, done } = slices.next();
    if (done !== true) continue;
    if (value instanceof CoreError) throw value;
    return value.hash;
  }
}

/**
 * Converts a snapshot into the initial state of a new cluster, at `appliedIndex`. Keys, history, leases and users are
 * kept. Members, alarms, partition owners, sessions and terms are dropped. `epochs` are the records that it starts
 * with. Its first leader raises the revision.
 */
export async function foundingSnapshot(
  chunks: AsyncIterable<Uint8Array>,
  appliedIndex: number,
  epochs: readonly EpochRecord[] = [],
): Promise<AsyncIterable<Uint8Array>> {
  return foundingChunks(await readSnapshot(chunks), appliedIndex, epochs);
}

/** Like {@link foundingSnapshot}, for a state that is already in memory. */
export function foundingChunks(
  state: CoreState,
  appliedIndex: number,
  epochs: readonly EpochRecord[],
): AsyncIterable<Uint8Array> {
  const frozen = freezeState(state);
  const leftBehind = { members: [], alarms: [], sessions: [], epochs };
  // An old snapshot may lack the order of the changes within a revision. The new cluster keeps it from now on.
  const placesFrom = Math.min(frozen.placesFrom, state.space.revision + 1);
  return snapshotChunks({
    ...frozen,
    ...leftBehind,
    placesFrom,
    appliedIndex,
    epoch: 0,
    hasOpenGap: true,
    commonVersion: PROTOCOL_VERSION,
  });
}

/** Streams the state as a backup, without the token signing key. */
export function copyChunks(state: CoreState): AsyncIterable<Uint8Array> {
  const frozen = freezeState(state);
  return snapshotChunks({ ...frozen, users: withoutSecret(frozen.users) });
}

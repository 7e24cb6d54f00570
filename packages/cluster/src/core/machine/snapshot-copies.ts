/** What can be done with a copy of the state outside a running cluster: look at it, and found a new cluster with it. */
import { USERS_SINCE } from '../../commands/users.ts';
import { CoreError } from '../../protocol/errors.ts';
import { LONG_LEASES_SINCE } from '../../protocol/lease-id.ts';
import { readSnapshot } from './snapshot-reader.ts';
import { withoutSecret } from './snapshot-users.ts';
import { freezeState, snapshotChunks } from './snapshot-writer.ts';
import type { CoreState } from './state.ts';
import { hashKeySpace } from './state-hash.ts';

export interface SnapshotSummary {
  readonly revision: number;
  /** −1 when nothing was ever compacted. */
  readonly compactRevision: number;
  /** The last log entry that the state contains, in the cluster that it was taken of. */
  readonly appliedIndex: number;
  /** The term whose leader timed the leases. */
  readonly leaseEpoch: number;
  /** Keys that exist now, without the history of others. */
  readonly keys: number;
  readonly leases: number;
  readonly users: number;
  readonly roles: number;
  /** Requests need a name. */
  readonly usersEnabled: boolean;
  /** Bytes of keys, values and bookkeeping: what counts against the quota. */
  readonly sizeBytes: number;
  /** Of all versions that can be read: what `Core.hash` says at that revision. */
  readonly hash: number;
}

const EVERYTHING = { low: '', high: undefined, single: false } as const;

/** Reads a whole snapshot, O(size), whose chunks must stay as they are. Rejects with `CoreError` and the code `corrupt` when it is not one. */
export async function summarizeSnapshot(chunks: AsyncIterable<Uint8Array>): Promise<SnapshotSummary> {
  const state = await readSnapshot(chunks);
  const { space, leases, appliedIndex, users } = state;
  let keys = 0;
  space.scan(EVERYTHING, space.revision, () => {
    keys += 1;
    return true;
  });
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
 * The same keys, history and leases as the state with which a new cluster begins at `appliedIndex`. What belonged to the old cluster is left
 * behind: its members with what they have in common, its alarms, the owners of its partitions, the sessions of its clients, and its terms, which begin anew.
 */
export async function foundingSnapshot(
  chunks: AsyncIterable<Uint8Array>,
  appliedIndex: number,
): Promise<AsyncIterable<Uint8Array>> {
  return foundingChunks(await readSnapshot(chunks), appliedIndex);
}

/** The same of a state that is in memory already. */
export function foundingChunks(state: CoreState, appliedIndex: number): AsyncIterable<Uint8Array> {
  const frozen = freezeState(state);
  // Its users and leases stay, and with them what concerns them, such as whose a session is.
  const since = frozen.users.length > 0 ? Math.max(USERS_SINCE, frozen.commonVersion) : 1;
  const commonVersion = frozen.commonVersion >= LONG_LEASES_SINCE ? frozen.commonVersion : since;
  const leftBehind = { members: [], alarms: [], sessions: [], epochs: [] };
  return snapshotChunks({ ...frozen, ...leftBehind, appliedIndex, epoch: 0, commonVersion });
}

/** The state for those who keep copies of it, or found another cluster with them. */
export function copyChunks(state: CoreState): AsyncIterable<Uint8Array> {
  const frozen = freezeState(state);
  return snapshotChunks({ ...frozen, users: withoutSecret(frozen.users) });
}

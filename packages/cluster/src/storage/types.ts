import type { Brand } from '@quorate/patterns/base';
import type { Entry, HardState, SnapshotMark } from '@quorate/patterns/consensus/raft';

/** Identifies a Raft group on a node. The consistent core is group 0. */
export type GroupId = Brand<number, 'GroupId'>;
export const GroupId: { of(id: number): GroupId } = { of: (id) => id as GroupId };

/** One group's part of a batch. The fields take effect in the order listed. */
export interface PersistRequest {
  readonly group: GroupId;
  /** Discards all entries, and restarts the log after the last entry that this snapshot covers. */
  readonly restart?: SnapshotMark | undefined;
  /**
   * Replaces the log from `entries[0].index` on. They must continue the log, `restart` or the released index without a
   * gap.
   */
  readonly entries: readonly Entry[];
  readonly state: HardState | undefined;
  /** The current commit index. Recovery treats entries up to it as acknowledged. */
  readonly commit: number;
  /** Marks a group that was recovered with `damage` as repaired, so that the next start no longer reports it. */
  readonly repaired?: boolean | undefined;
}

/** One group's state as recovered from the log. */
export interface RecoveredGroup {
  readonly state: HardState;
  readonly entries: readonly Entry[];
  /** The readable entries after a damaged one. Useful only if the order of entries does not matter. */
  readonly beyond?: readonly Entry[];
  /** The highest commit index recorded. */
  readonly commit: number;
  /** Set if acknowledged records are missing or unreadable. Names the file, the offset and the cause. */
  readonly damage: string | undefined;
}

/** One write-ahead log for all groups of a node. */
export interface LogStore {
  readonly recovered: ReadonlyMap<GroupId, RecoveredGroup>;
  /**
   * Set if records of unknown groups were lost. A group that is not in `recovered` must then start as damaged. It stays
   * set for the life of the directory.
   */
  readonly damage: string | undefined;
  /**
   * Queues the requests as one unit, and calls `durable` once they and all earlier ones are durable. After a failed
   * write or sync no callback is ever called again, and `failed` resolves.
   */
  persist(requests: readonly PersistRequest[], durable: () => void): void;
  /**
   * Releases a group's entries up to and including `index`, which a durable snapshot covers. Unneeded segments are
   * deleted.
   */
  release(group: GroupId, index: number): void;
  /** Releases all entries of a group that will never be written again. */
  discard?(group: GroupId): void;
  /**
   * The groups that pin the oldest segment; empty if only one segment is left. To shrink the log, make them take a
   * snapshot and call `release`.
   */
  readonly holders: readonly GroupId[];
  /** Resolves with the reason if the disk fails. The node must then stop. */
  readonly failed: Promise<Error>;
  readonly sizeBytes: number;
  /** Finishes the queued writes, then closes the files. */
  close(): Promise<void>;
}

/** The id of the founding that each group's data comes from. */
export interface HistoryStore {
  get(group: GroupId): number | undefined;
  /** Resolves once the id is durable. After a rejection, the node must stop. */
  set(group: GroupId, id: number): Promise<void>;
}

export interface SnapshotWriter {
  /** Appends data. Calls must not overlap. After a rejection, call `abort`. */
  write(chunk: Uint8Array): Promise<void>;
  /** Syncs and verifies the snapshot, renames it into place durably, then removes the previous one. */
  commit(): Promise<void>;
  /** Removes the partial snapshot. Does nothing after `commit`. */
  abort(): Promise<void>;
}

export interface SnapshotReader extends AsyncDisposable {
  readonly mark: SnapshotMark;
  readonly sizeBytes: number;
  /** Reads up to `lengthBytes` from `position`, or nothing at the end. Rejects if a checksum is wrong. */
  read(position: number, lengthBytes: number): Promise<Uint8Array>;
}

/** State-machine snapshots, one directory per group. */
export interface SnapshotStore {
  /**
   * The groups whose newest snapshot was unreadable at startup, with the reason. Cleared when a new one is committed.
   */
  readonly damaged: ReadonlyMap<GroupId, string>;
  /** The position (index, term and configuration) of the newest complete snapshot, if any. */
  latest(group: GroupId): SnapshotMark | undefined;
  create(group: GroupId, mark: SnapshotMark): Promise<SnapshotWriter>;
  open(group: GroupId): Promise<SnapshotReader | undefined>;
  /** If present, it is used instead of `open` for a snapshot that is sent to a follower. */
  openForSending?(group: GroupId): Promise<SnapshotReader | undefined>;
}

import type { Instant } from '@quorate/patterns/base';
import type { NodeId, RaftMessage, SnapshotMark } from '@quorate/patterns/consensus/raft';
import type { GroupId, PersistRequest } from '../storage/types.ts';
import type { History } from '../wire/index.ts';
import type { Restored } from './persistence/restart.ts';

/** Counters shared by all groups of a host. */
export interface GroupCounts {
  /** The number of entries proposed on this node. */
  proposals: number;
  /** The number of batches that they were proposed in. */
  batches: number;
}

/** The host's services for a group. */
export interface GroupPort<Group> {
  readonly self: NodeId;
  readonly counts: GroupCounts;
  now(): Instant;
  defer(fn: () => void): void;
  /** See `RaftHostParts.slicePauseMs`. */
  readonly pauseAfterSlice: ((resume: () => void) => void) | undefined;
  /** Schedules a step of the group at the end of this turn. */
  schedule(group: Group): void;
  send(to: NodeId, group: GroupId, message: RaftMessage, history: History): void;
  /** Adds a write to this turn's batch. `HostedGroup.durable(ticket)` follows. */
  persist(group: Group, ticket: number, request: PersistRequest): void;
  sendSnapshot(group: Group, to: NodeId, term: number): void;
  takeSnapshot(group: Group, mark: SnapshotMark): void;
  restore(group: Group): Promise<Restored>;
  fatal(reason: Error): void;
}

/** The state of a Raft node, for operators and drivers. */
import { isVoter } from './membership/configuration.ts';
import type { RaftState } from './raft-state.ts';
import type { ProgressState } from './replication/progress.ts';
import type { Configuration, NodeId, RaftRole } from './types.ts';

export interface RaftStatus {
  readonly id: NodeId;
  readonly role: RaftRole;
  readonly term: number;
  readonly vote: NodeId | undefined;
  readonly leader: NodeId | undefined;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** The highest log index that is on this node's disk. */
  readonly durableIndex: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** The first entry that is still in memory. */
  readonly firstIndex: number;
  readonly snapshotIndex: number;
  readonly logBytes: number;
  readonly configuration: Configuration;
  /** Whether this node is a voter in the current configuration. */
  readonly voter: boolean;
  readonly damaged: boolean;
  readonly quiet: boolean;
  readonly transferringTo: NodeId | undefined;
  /** On the leader: bytes of entries that are not yet committed. */
  readonly uncommittedBytes: number;
  /** On the leader: the replication progress of each follower. */
  readonly progress: readonly {
    readonly id: NodeId;
    readonly matchIndex: number;
    readonly nextIndex: number;
    readonly state: ProgressState;
    readonly inflightBytes: number;
    /** The follower may have lost acknowledged entries, and does not vote until it has caught up. */
    readonly damaged: boolean;
  }[];
}

export function statusOf(raft: RaftState): RaftStatus {
  const { log, replication } = raft;
  return {
    id: raft.id,
    role: raft.role,
    term: raft.term,
    vote: raft.vote,
    leader: raft.leader,
    commitIndex: raft.commitIndex,
    appliedIndex: raft.appliedIndex,
    durableIndex: raft.durability.durableIndex,
    lastIndex: log.lastIndex,
    lastTerm: log.lastTerm,
    firstIndex: log.baseIndex + 1,
    snapshotIndex: log.mark.index,
    logBytes: log.sizeBytes,
    configuration: raft.configuration,
    voter: isVoter(raft.configuration, raft.id),
    damaged: raft.repair.damaged,
    quiet: raft.quiescence.quiet,
    transferringTo: raft.transfer.target,
    uncommittedBytes: raft.isLeader ? replication.uncommittedBytes : 0,
    progress: replication.peers.map((peer) => ({
      id: peer.id,
      matchIndex: peer.match,
      nextIndex: peer.next,
      state: peer.state,
      inflightBytes: peer.inflight.bytes,
      damaged: peer.damaged,
    })),
  };
}

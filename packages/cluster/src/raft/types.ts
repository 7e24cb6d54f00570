import type { Configuration, NodeId, RaftRole } from '@quorate/patterns/consensus/raft';

/**
 * The state that a group replicates. It must depend only on the log. All methods except those for snapshots are
 * synchronous.
 */
export interface StateMachine {
  /**
   * Applies one committed entry. `local` is the proposal if this process proposed the entry, and receives the result.
   * `data` is never modified afterwards, so it may be kept.
   */
  apply(index: number, data: Uint8Array, local: Proposal | undefined): void;
  /**
   * If present, it is used instead of `apply`. The generator yields to let the event loop run, so that a long entry
   * does not delay heartbeats. Nothing else is applied, and no snapshot is taken or restored, until it has returned. It
   * must not yield after it has given `local` its complete result.
   */
  applyInSlices?(index: number, data: Uint8Array, local: Proposal | undefined): Iterator<undefined, void>;
  /**
   * Returns an entry that the state needs before any other. A leader proposes it first, once in each term. It may be
   * applied more than once.
   */
  openingEntry?(): Uint8Array | undefined;
  /** Called after a turn's entries have been applied, to flush responses and notify watchers. */
  applied(index: number): void;
  /**
   * Freezes the current state cheaply, and streams it on demand in chunks of at most 256 KiB. A chunk is valid until
   * the next is requested. An empty chunk lets the consumer yield to the event loop.
   */
  snapshot(): AsyncIterable<Uint8Array>;
  /** Replaces the state with a snapshot, and may keep its chunks. If it rejects, the state is unusable. */
  restore(chunks: AsyncIterable<Uint8Array>): Promise<void>;
}

/** Receives a proposal's outcome. Exactly one happens: it is passed to `StateMachine.apply`, is refused, or is lost. */
export interface Proposal {
  /** The entry is not in the log and never will be. */
  refused(reason: ProposalRefusal): void;
  /** The entry was in the log of a deposed leader, or the node stopped while applying it. Its outcome is unknown. */
  lost(): void;
}

export interface ProposalRefusal {
  readonly reason: 'not-leader' | 'overloaded' | 'transferring' | 'stopped';
  readonly leader: NodeId | undefined;
}

/** The Raft state of one group on this node. */
export interface GroupStatus {
  readonly role: RaftRole;
  readonly term: number;
  readonly leader: NodeId | undefined;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly lastIndex: number;
  readonly snapshotIndex: number;
  readonly configuration: Configuration;
  readonly damaged: boolean;
  /** Each follower's replication progress. Only on the leader. */
  readonly progress: readonly {
    readonly id: NodeId;
    readonly matchIndex: number;
    readonly state: 'probe' | 'replicate' | 'snapshot';
    /** Whether the follower may have lost acknowledged entries. It does not vote until it has caught up. */
    readonly damaged: boolean;
  }[];
}

/** The API of one Raft group on this node. */
export interface RaftGroup {
  readonly status: GroupStatus;
  /**
   * While there is no leader: the last log index of each node that has requested a vote. 0 means that it has no data.
   */
  readonly candidates: ReadonlyMap<NodeId, number>;
  /** The id of the founding that this member's log comes from, or `NO_HISTORY` until that is committed. */
  readonly history: number;
  /** The members that have recently shown another history. They are ignored. */
  readonly rivals: readonly NodeId[];
  /**
   * Queues an entry. All proposals of one event-loop turn form one batch. Never calls back synchronously.
   *
   * If `data` is a function, it is called once at the end of the turn, so that the entry can grow until then. It is not
   * called if the proposal is refused earlier.
   */
  propose(data: Uint8Array | (() => Uint8Array), proposal: Proposal): void;
  /** Calls `done` once this node has applied everything acknowledged before the call, or with a retryable error. */
  readBarrier(done: (error: Error | undefined) => void): void;
  /** Makes the leader send its commit index at the end of this turn, because a follower is waiting for it. */
  tellCommit(): void;
  /** Starts an election now, so that a new group does not wait for an election timeout. */
  campaign(): void;
  /** Changes the membership. Resolves when the final, non-joint configuration is committed. */
  configure(voters: readonly NodeId[], learners: readonly NodeId[]): Promise<void>;
  transferLeadership(to: NodeId): Promise<void>;
  /** Calls the listener after a change of role, term, leader, configuration, `candidates` or `history`. */
  onChange(listener: (status: GroupStatus) => void): Disposable;
}

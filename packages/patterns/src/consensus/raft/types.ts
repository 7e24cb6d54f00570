/**
 * The inputs, effects and messages of a Raft node. These data types are the contract between the kernel (`raft.ts`),
 * the driver that runs many groups, and the wire codec.
 */
import type { Brand, RandomNumber } from '../../base/index.ts';

/** A permanent member id. It must never be reused, not even for the same machine with an empty disk. */
export type NodeId = Brand<number, 'NodeId'>;
export const NodeId: { of(id: number): NodeId } = { of: (id) => id as NodeId };

/**
 * The membership of a group. `outgoing` is empty except in a joint configuration (C_old,new), where a decision needs a
 * majority of `voters` and a majority of `outgoing`. No node is in both `voters` and `learners`. `learnersNext` are
 * outgoing voters that become learners when the joint configuration ends. All lists are sorted in ascending order.
 *
 * Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", section 6.
 */
export interface Configuration {
  readonly voters: readonly NodeId[];
  readonly outgoing: readonly NodeId[];
  readonly learners: readonly NodeId[];
  readonly learnersNext: readonly NodeId[];
}

export type Entry =
  | { readonly kind: 'data'; readonly index: number; readonly term: number; readonly data: Uint8Array }
  /** Takes effect as soon as it is appended, whether or not it is committed (section 6). */
  | {
      readonly kind: 'configuration';
      readonly index: number;
      readonly term: number;
      readonly configuration: Configuration;
    }
  /** The no-op that a new leader appends in order to commit entries from earlier terms (sections 5.4.2 and 8). */
  | { readonly kind: 'empty'; readonly index: number; readonly term: number };

/**
 * The state that must be durable before a node responds to a request (section 5.1, "persistent state"). `vote` is
 * undefined if the node has not voted in `term`.
 */
export interface HardState {
  readonly term: number;
  readonly vote: NodeId | undefined;
}

/** A snapshot's metadata. The snapshot replaces all entries up to and including `index`. */
export interface SnapshotMark {
  readonly index: number;
  readonly term: number;
  readonly configuration: Configuration;
}

export type RaftMessage =
  /** `transfer`: the leader requested this election, so leader stickiness does not apply (thesis 3.10, 4.2.3). */
  | {
      readonly kind: 'vote-request';
      readonly term: number;
      readonly preVote: boolean;
      readonly transfer: boolean;
      readonly lastIndex: number;
      readonly lastTerm: number;
    }
  | { readonly kind: 'vote-response'; readonly term: number; readonly preVote: boolean; readonly granted: boolean }
  | {
      readonly kind: 'append-request';
      readonly term: number;
      readonly prevIndex: number;
      readonly prevTerm: number;
      readonly commit: number;
      readonly entries: readonly Entry[];
    }
  /** The follower's log durably matches the leader's up to `matchIndex`. */
  | { readonly kind: 'append-accepted'; readonly term: number; readonly matchIndex: number }
  /** The entry before the batch does not match. The leader may retry from the hint, which skips whole terms. */
  | {
      readonly kind: 'append-rejected';
      readonly term: number;
      readonly rejectedIndex: number;
      readonly hintIndex: number;
      readonly hintTerm: number;
    }
  /**
   * `round`: the latest heartbeat round, which the response confirms. `quiesce`: the group is idle, and an up-to-date
   * follower stops its election timer until there is activity.
   */
  | {
      readonly kind: 'heartbeat';
      readonly term: number;
      readonly commit: number;
      readonly round: number;
      readonly quiesce: boolean;
    }
  | { readonly kind: 'heartbeat-response'; readonly term: number; readonly round: number }
  | { readonly kind: 'timeout-now'; readonly term: number }
  /** A follower's ReadIndex request (thesis 6.4). `id` is a token chosen by the follower. */
  | { readonly kind: 'read-request'; readonly term: number; readonly id: number }
  /** `index` is undefined if the receiver could not serve the request. The read then fails and can be retried. */
  | { readonly kind: 'read-response'; readonly term: number; readonly id: number; readonly index: number | undefined }
  /**
   * A damaged node asks the leader to discard its earlier acknowledgements (see `repair.ts`). `id` is a token chosen by
   * that node.
   */
  | { readonly kind: 'repair-request'; readonly term: number; readonly id: number }
  /**
   * A quorum without the damaged node confirmed the sender as leader after the request. The repair is complete once the
   * node's log matches up to `index`.
   */
  | { readonly kind: 'repair-response'; readonly term: number; readonly id: number; readonly index: number };

export type RaftInput =
  | { readonly kind: 'tick' }
  | { readonly kind: 'message'; readonly from: NodeId; readonly message: RaftMessage }
  /** Appends one data entry per item. Results in one `proposed` or `refused` effect with this `id`. */
  | { readonly kind: 'propose'; readonly id: number; readonly data: readonly Uint8Array[] }
  /**
   * Changes the membership to these voters and learners. A change of voters goes through a joint configuration, which
   * the leader leaves automatically once it is committed. Results in `proposed` or `refused`.
   */
  | {
      readonly kind: 'configure';
      readonly id: number;
      readonly voters: readonly NodeId[];
      readonly learners: readonly NodeId[];
    }
  /** Requests a read index for a linearizable read. Results in `read-ready` or `read-failed` with this `id`. */
  | { readonly kind: 'read'; readonly id: number }
  /** Everything up to and including `ticket` is durable. */
  | { readonly kind: 'persisted'; readonly ticket: number }
  /** The state machine has applied the log up to `index`. */
  | { readonly kind: 'applied'; readonly index: number }
  /** A local snapshot at `mark.index` is durable, so the entries before `keepFrom` may be discarded. */
  | { readonly kind: 'compact'; readonly mark: SnapshotMark; readonly keepFrom: number }
  /** The driver has completed or aborted a snapshot transfer to a follower. */
  | { readonly kind: 'snapshot-sent'; readonly to: NodeId; readonly index: number; readonly delivered: boolean }
  /**
   * A complete snapshot from the leader of `term` is durable on this node. The kernel installs it (`restore`), or only
   * acknowledges it if it is stale.
   */
  | { readonly kind: 'snapshot-received'; readonly from: NodeId; readonly term: number; readonly mark: SnapshotMark }
  | { readonly kind: 'transfer'; readonly to: NodeId }
  /**
   * On the leader: send the commit index now rather than within `commitNoticeMs`, because a client is waiting for it on
   * a follower.
   */
  | { readonly kind: 'tell-commit' }
  /**
   * The transport cannot reach `peer`, or has just lost its connection. A leader stops pipelining to the peer. If the
   * peer is the leader, a follower wakes from quiescence and starts a pre-vote early (except with lease reads).
   */
  | { readonly kind: 'unreachable'; readonly peer: NodeId }
  /** Starts an election now, if allowed. For tests, operators and bootstrapping a group. */
  | { readonly kind: 'campaign' };

export type RefusalReason =
  'not-leader' | 'uncommitted-log-full' | 'transferring' | 'configuration-in-progress' | 'invalid-configuration';

export type RaftRole = 'follower' | 'pre-candidate' | 'candidate' | 'leader';

export type RaftEffect =
  /**
   * Write to disk, in ticket order: truncate the log from `entries[0].index`, append `entries`, and store `state` if
   * present. Report `persisted` once this write and all earlier ones are durable.
   */
  | {
      readonly kind: 'persist';
      readonly ticket: number;
      readonly state: HardState | undefined;
      readonly entries: readonly Entry[];
    }
  /** `after`: the ticket that must be durable before this message is sent, or 0 to send it immediately. */
  | { readonly kind: 'send'; readonly to: NodeId; readonly message: RaftMessage; readonly after: number }
  /**
   * Apply these committed entries to the state machine. They are contiguous and follow those of the previous `commit`
   * effect. They may not be durable on this node yet.
   */
  | { readonly kind: 'commit'; readonly entries: readonly Entry[] }
  | {
      readonly kind: 'proposed';
      readonly id: number;
      readonly firstIndex: number;
      readonly lastIndex: number;
      readonly term: number;
    }
  | {
      readonly kind: 'refused';
      readonly id: number;
      readonly reason: RefusalReason;
      readonly leader: NodeId | undefined;
    }
  /** Once the state machine has applied `index`, these reads are linearizable. */
  | { readonly kind: 'read-ready'; readonly ids: readonly number[]; readonly index: number }
  | { readonly kind: 'read-failed'; readonly ids: readonly number[] }
  /** Stream the latest snapshot to a follower whose next entry was compacted, then report `snapshot-sent`. */
  | { readonly kind: 'send-snapshot'; readonly to: NodeId; readonly term: number }
  /**
   * Durably replace the state machine and the log with the received snapshot at `mark`. Report `ticket` as for
   * `persist`.
   */
  | {
      readonly kind: 'restore';
      readonly ticket: number;
      readonly state: HardState | undefined;
      readonly mark: SnapshotMark;
    }
  /** Role, term or known leader changed. */
  | { readonly kind: 'role'; readonly role: RaftRole; readonly term: number; readonly leader: NodeId | undefined }
  /** The current configuration changed. `committed` is true once it can no longer be rolled back. */
  | { readonly kind: 'configuration'; readonly configuration: Configuration; readonly committed: boolean }
  /** A node started as `damaged` has durably recovered. Its next start need not set `damaged`. */
  | { readonly kind: 'repaired' };

export interface RaftOptions {
  readonly id: NodeId;
  /**
   * An election starts after a random time in [electionTimeoutMs, 2 × electionTimeoutMs) without contact from a leader.
   * Default 300.
   */
  readonly electionTimeoutMs?: number;
  /**
   * The interval between heartbeats. They are aligned to multiples of it on the driver's clock, so that those of all
   * groups are sent together. Default 60.
   */
  readonly heartbeatIntervalMs?: number;
  /**
   * The longest delay before followers are sent a new commit index, if no other message carries it sooner. Raise it if
   * followers serve no clients. Default 1.
   */
  readonly commitNoticeMs?: number;
  /**
   * Whether to run a pre-vote before an election (thesis 9.6). A `founding` member with an empty log always does.
   * Default true.
   */
  readonly preVote?: boolean;
  /** A leader that has not heard from a quorum within an election timeout steps down. Default true (thesis 6.2). */
  readonly checkQuorum?: boolean;
  /**
   * How linearizable reads are served. With `index` (the default), each read waits for a heartbeat round. With `lease`,
   * none is needed if a quorum responded within `electionTimeoutMs − clockDriftMs`. Leases assume that clocks drift by
   * less than `clockDriftMs` per election timeout (thesis 6.4.1).
   */
  readonly reads?: 'index' | 'lease';
  /** The clock drift that lease reads tolerate per election timeout. Default: a tenth of the election timeout. */
  readonly clockDriftMs?: number;
  /** Maximum number of append requests in flight to one follower. Default 256. */
  readonly inflightMessagesMax?: number;
  /** Maximum bytes in flight to one follower. Default 8 MiB. */
  readonly inflightBytesMax?: number;
  /** Maximum bytes of entries in one append request. A larger entry is sent alone. Default 1 MiB. */
  readonly appendBytesMax?: number;
  /** Bytes of uncommitted entries a leader holds before it refuses proposals. Default 64 MiB. */
  readonly uncommittedBytesMax?: number;
  /** The leader quiesces the group after it has been idle for this long. By default, it never does. */
  readonly quiesceAfterMs?: number | undefined;
  /**
   * The source of randomness for election timeouts and request tokens. It must return uniform numbers in [0, 1), or
   * uniform 32-bit integers; a value of 1 or more is treated as an integer.
   */
  readonly random: RandomNumber;
}

/** The state recovered from disk when the node starts. */
export interface RaftRestart {
  readonly state: HardState;
  /** The latest durable snapshot. If there is none: index 0, term 0 and the initial configuration. */
  readonly mark: SnapshotMark;
  /** The contiguous log after `mark`. It may start earlier, if entries were kept for slow followers. */
  readonly entries: readonly Entry[];
  /** The index that the state machine has applied: `mark.index`, unless it has its own durable state. */
  readonly applied: number;
  /**
   * Set if corruption destroyed acknowledged entries. The node then does not vote, lead or count towards a quorum until
   * it durably holds an entry of the current term from a leader elected without it.
   */
  readonly damaged: boolean;
  /**
   * Set for a member of the group's initial configuration whose log is empty. Such a node always runs a pre-vote.
   * All founders may start from the same snapshot.
   *
   * If the disk was empty, this is either the first start or a replaced disk. Set both `founding` and `damaged` then,
   * on every start until the `repaired` effect. The node may bootstrap the group with other empty nodes, and treats
   * itself as damaged if there is already a leader or a candidate with a log.
   *
   * Default false: an empty disk is trusted, so replacing a disk can lose acknowledged entries.
   */
  readonly founding?: boolean;
}

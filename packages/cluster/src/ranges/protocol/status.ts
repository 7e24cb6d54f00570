/** One range of the transactional key-value store. */
export interface RangeStatus {
  /** The id of its Raft group. */
  readonly id: number;
  /** Its first key, encoded, in hexadecimal. Empty for the first range. */
  readonly start: string;
  /** The first key of the next range. Absent for the last range. */
  readonly end?: string | undefined;
  /** The name of its leader. Absent if no leader has reported recently. The figures below are then unknown. */
  readonly leader?: string | undefined;
  /** The names of the nodes that have a replica, or are receiving one. */
  readonly replicas: readonly string[];
  /** The replicas that are unreachable or catching up. */
  readonly lagging: readonly string[];
  /** The approximate size of its keys and values, including old versions. */
  readonly sizeBytes: number;
  /** The number of keys. */
  readonly keys: number;
  /** The number of prepared transactions that hold locks. */
  readonly locks: number;
  /** The recent rate of reads and commits. */
  readonly operationsPerSecond: number;
  /** What is being done to it. */
  readonly activity: 'idle' | 'splitting' | 'merging' | 'moving';
  /** Whether an operator chose `start`, so that it is not merged with its predecessor automatically. */
  readonly isPinned: boolean;
}

/** One node's share of the ranges. */
export interface RangeNodeStatus {
  /** The member's id. */
  readonly id: number;
  /** The member's name. */
  readonly name: string;
  /** Whether it has responded recently. */
  readonly isLive: boolean;
  /** Whether its replicas are being moved to other nodes. */
  readonly isDraining: boolean;
  /** The number of its replicas, including that of the directory. */
  readonly replicas: number;
  /** The number of ranges that it leads. */
  readonly leaders: number;
}

/** The state of the transactional key-value store. */
export interface RangesStatus {
  /** Where timestamps come from. Absent if the store has never been used. */
  readonly timestamps?: 'oracle' | 'commit-wait' | undefined;
  /** The name of the node that leads the directory, and runs the timestamp oracle. */
  readonly directoryLeader?: string | undefined;
  /** The ranges, in key order. */
  readonly ranges: readonly RangeStatus[];
  /** The members of the cluster. */
  readonly nodes: readonly RangeNodeStatus[];
}

/** One node's replica of a range. */
export interface ReplicaSummary {
  /** The id of the range, or 0 for the directory. */
  readonly range: number;
  /** Whether this replica serves the range's requests. */
  readonly isLeader: boolean;
  /** Whether it is new or has lost data, and so does not vote yet. */
  readonly isCatchingUp: boolean;
  /** The index of the last log entry that it has applied. */
  readonly appliedIndex: number;
  /** The index of the last entry in its log. */
  readonly lastIndex: number;
  /** The approximate size of its keys and values, including old versions. */
  readonly sizeBytes: number;
  /** The number of keys. */
  readonly keys: number;
  /** The number of prepared transactions that hold locks. */
  readonly locks: number;
  /** The number of commits that other ranges have yet to confirm. */
  readonly decisions: number;
  /** The number of abandoned attempts that it has aborted since it started or last received a snapshot. */
  readonly aborts: number;
}

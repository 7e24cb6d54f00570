/** What a node says of itself and of what it keeps, and what every call can be given. */
import type { GroupStatus } from '../raft/types.ts';
import type { Alarm, MemberRecord } from './requests.ts';

export interface CallOptions {
  readonly signal?: AbortSignal | undefined;
  /** Default 5,000. After it the call rejects with `timed-out`; for a write the outcome is then unknown. */
  readonly timeoutMs?: number;
}

export interface LeaseStatus {
  readonly id: number;
  readonly grantedSeconds: number;
  /** Whole seconds, rounded down. −1 when there is no such lease. */
  readonly remainingSeconds: number;
  readonly keys: readonly Uint8Array[];
}

export interface MemberStatus extends MemberRecord {
  readonly isLearner: boolean;
}

export interface CoreStatus {
  readonly clusterId: number;
  readonly memberId: number;
  readonly name: string;
  readonly version: string;
  /** Where this node's pages are, for people. Absent where it has none, or does not know by which address others find them. */
  readonly pagesUrl?: string;
  readonly raft: GroupStatus;
  readonly revision: number;
  readonly compactRevision: number;
  /** Bytes of keys, values and bookkeeping in memory, against the quota. */
  readonly sizeBytes: number;
  readonly quotaBytes: number;
  readonly alarms: readonly Alarm[];
  /** Since the start: how many times a leader has become known, and how many writes failed, be it for want of one. Absent where that is not counted. */
  readonly leaderChanges?: number;
  readonly writesFailed?: number;
  /** Writes under way. */
  readonly writesPending?: number;
  /** Counters from which the dashboard derives request rate and latency. Present only together with `pagesUrl`. */
  readonly requests?: {
    /** The node's monotonic clock when the counters were read. */
    readonly atMs: number;
    /** Range reads that the node has received since it started. */
    readonly reads: number;
    /** Writes submitted through this node that have been applied since it started. */
    readonly writes: number;
    /** The sum of the latencies of those writes, from queueing to apply. */
    readonly writeMs: number;
  };
  /** This node is no member any more, and never will be: it serves nothing. */
  readonly removed?: boolean;
  /** More of this node than its core is still to be started, such as its shared data. Absent when nothing is. */
  readonly starting?: true;
}

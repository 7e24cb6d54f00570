/** Call options, and the status of leases and members. */
import type { GroupStatus } from '../raft/types.ts';
import type { Alarm, MemberRecord } from './requests.ts';
import type { RevisionGap } from './revision-gaps.ts';

/** Options that every call to the cluster accepts. */
export interface CallOptions {
  /** Aborts the call with an `aborted` error. A write may still be applied. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Milliseconds after which the call rejects, usually with `timed-out`. A write may still be applied. Default 5,000.
   */
  readonly timeoutMs?: number;
}

/** Options of a backup. */
export interface BackupOptions {
  /** Stores to leave out, for example because they are unavailable. Default: none. */
  readonly without?: readonly ('kv' | 'crdt')[] | undefined;
}

/** Options for removing a member. */
export interface RemoveMemberOptions extends CallOptions {
  /**
   * Removes the member although that costs the core or a range its majority, and without moving its ranges first. Data
   * can be lost. Default: false.
   */
  readonly force?: boolean | undefined;
}

/** A lease's granted and remaining time, and its keys if they were requested. */
export interface LeaseStatus {
  readonly id: number;
  readonly grantedSeconds: number;
  /** The remaining time in whole seconds, rounded down, or −1 if the lease does not exist. */
  readonly remainingSeconds: number;
  readonly keys: readonly Uint8Array[];
}

/** A member's record and role. */
export interface MemberStatus extends MemberRecord {
  /** Whether the member replicates data without voting. */
  readonly isLearner: boolean;
}

/** The status of one member. */
export interface CoreStatus {
  /** The id of the cluster. */
  readonly clusterId: number;
  /** The id of this member. */
  readonly memberId: number;
  /** The name of this member. */
  readonly name: string;
  /** The version of Quorate that this member runs. */
  readonly version: string;
  /** The URL of this node's dashboard. Absent if it has none, or does not know its external address. */
  readonly pagesUrl?: string;
  /** This member's view of the Raft group. */
  readonly raft: GroupStatus;
  /** The latest revision that this member has applied. */
  readonly revision: number;
  /** The oldest revision that can still be read, or −1 if nothing was ever compacted. */
  readonly compactRevision: number;
  /** The revisions that restores have skipped, which cannot be read either. Absent if there are none. */
  readonly revisionGaps?: readonly RevisionGap[];
  /** The size of keys, values and their overhead in bytes, which counts against `quotaBytes`. */
  readonly sizeBytes: number;
  /** The storage quota in bytes. */
  readonly quotaBytes: number;
  /** The active alarms. */
  readonly alarms: readonly Alarm[];
  /** The number of leader changes since the node started. */
  readonly leaderChanges?: number;
  /** The number of failed writes since the node started, including those that found no leader. */
  readonly writesFailed?: number;
  /** The number of writes in flight. */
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
  /** Whether this node has been removed from the cluster. It then serves nothing. */
  readonly removed?: boolean;
  /** Present while other components of the node, such as the shared data store, are still starting. */
  readonly starting?: true;
}

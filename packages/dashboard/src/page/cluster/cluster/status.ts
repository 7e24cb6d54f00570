/** The fields of the `/cluster` response that the dashboard uses. */
export interface ClusterStatus {
  /** The id of the member that served the response. */
  readonly answeredBy: number;
  /** Why this client may not make changes, or null if it may. */
  readonly readOnly: string | null;
  /** Whether connections between nodes use TLS. */
  readonly hasSecurePeers: boolean;
  /** The member's current or most recent backup. */
  readonly copy: {
    readonly sentBytes: number;
    readonly ofBytes: number;
    readonly state: 'running' | 'done' | 'failed';
    readonly problem: string | null;
  } | null;
  readonly leaderId: number | null;
  readonly term: number;
  readonly alarms: readonly { readonly alarm: string; readonly memberId: number }[];
  readonly members: readonly Member[];
}

/** A member's request totals since it started. */
export interface RequestCounters {
  /** The member's monotonic clock when it read the counters. */
  readonly atMs: number;
  readonly reads: number;
  readonly writes: number;
  /** The sum of the latencies of all writes. */
  readonly writeMs: number;
}

export interface StoreHealth {
  readonly store: string;
  readonly problems: readonly { readonly code: string; readonly severity: string; readonly message: string }[];
  readonly usedBytes: number | null;
  readonly quotaBytes: number | null;
}

export interface Member {
  readonly id: number;
  readonly name: string;
  readonly peerAddress: string;
  readonly isLearner: boolean;
  /** How many of the leader's log entries the member has not acknowledged. Null without a leader. */
  readonly lag: number | null;
  /** The member's last reported status, or null if it has never responded. */
  readonly said: {
    readonly role: string;
    readonly version: string;
    readonly term: number;
    readonly revision: number;
    readonly compactRevision: number;
    readonly sizeBytes: number;
    readonly quotaBytes: number;
    readonly damaged: boolean;
    readonly leaderChanges: number | null;
    readonly pagesUrl: string | null;
    /** Null if the member does not report counters. */
    readonly requests: RequestCounters | null;
  } | null;
  /** The health of its stores, and whether it may be stopped. Null while that is unknown. */
  readonly health: {
    readonly stores: readonly StoreHealth[];
    readonly stop: { readonly isSafe: boolean; readonly cost: string; readonly reason: string };
  } | null;
  /** Why the member's status is stale, or null if it is current. */
  readonly problem: string | null;
}

/** Returns a member's display name. A member that has never started has no name, so its id is used. */
export const nameOf = ({ name, id }: Pick<Member, 'name' | 'id'>): string => (name === '' ? `member ${id}` : name);

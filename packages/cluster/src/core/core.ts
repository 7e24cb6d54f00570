import type { Histogram } from '@quorate/env';
import type { EpochRecord } from '../protocol/epoch-records.ts';
import type { CoreError } from '../protocol/errors.ts';
import type { NodeHealth, StopAdvice } from '../protocol/health.ts';
import type {
  LeaseGrantRequest,
  LeaseGrantResponse,
  MemberRecord,
  RangeRequest,
  RangeResponse,
  WatchMessage,
  WatchRequest,
  WriteRequest,
  WriteResponseOf,
} from '../protocol/requests.ts';
import type {
  BackupOptions,
  CallOptions,
  CoreStatus,
  LeaseStatus,
  MemberStatus,
  RemoveMemberOptions,
} from '../protocol/statuses.ts';
import type { AuthInfo, Caller, Principal, UserChange, UserSubject } from '../protocol/users.ts';
import type { StateView } from './state-view.ts';

/** Controls a watch. Disposing cancels it. */
export interface WatchHandle extends Disposable {
  /** Requests a `progress` message once all events so far have been delivered. */
  requestProgress(): void;
  /** Pauses delivery for back-pressure. The watcher falls behind without losing events. */
  pause(): void;
  resume(): void;
  /** The revision up to which events have been delivered. */
  readonly revision: number;
}

/**
 * The consistent core as seen from inside a member's process. Any member serves every call, forwarding to the leader
 * where necessary. Calls reject only with `CoreError`.
 */
export interface Core {
  readonly status: CoreStatus;
  readonly members: readonly MemberStatus[];
  /** Whether this node has applied everything that was acknowledged more than a few seconds ago. Absent if unknown. */
  readonly isCurrent?: boolean;
  /**
   * Whether a client with this many requests and bytes in flight may send more. Servers use it to keep one client from
   * starving the others. Absent if there is no limit.
   */
  hasRoomFor?(requests: number, bytes: number): boolean;
  write<K extends WriteRequest['kind']>(
    request: Extract<WriteRequest, { kind: K }>,
    options?: CallOptions,
  ): Promise<WriteResponseOf[K]>;
  range(request: RangeRequest, options?: CallOptions & { serializable?: boolean }): Promise<RangeResponse>;
  /** Starts a watch. Messages are delivered in order and never synchronously. `canceled` is the last. */
  watch(request: WatchRequest, deliver: (message: WatchMessage) => void): WatchHandle;
  grantLease(request: Omit<LeaseGrantRequest, 'kind'>, options?: CallOptions): Promise<LeaseGrantResponse>;
  /** Renews a lease. Resolves with its new TTL, or 0 if it does not exist. */
  keepAlive(
    leaseId: number,
    options?: CallOptions,
  ): Promise<{ readonly ttlSeconds: number; readonly revision: number }>;
  leaseStatus(leaseId: number, options?: CallOptions & { keys?: boolean }): Promise<LeaseStatus>;
  /** Lists the lease ids. With `serializable`, reads this node's local state, which needs no leader. */
  leases(options?: CallOptions & { serializable?: boolean }): Promise<readonly number[]>;
  /**
   * Resolves once this node has applied everything acknowledged before the call, including membership changes. `what`
   * names the operation in errors. Absent if there is no cluster behind this core.
   */
  barrier?(what: string, options?: CallOptions): Promise<void>;
  /**
   * Hashes all versions up to `revision` (0 for the latest). Members with the same compact revision (−1 if none) return
   * the same hash.
   */
  hash(
    revision: number,
  ): Promise<{ readonly hash: number; readonly revision: number; readonly compactRevision: number }>;
  addMember(member: Omit<MemberRecord, 'id'>, options: CallOptions & { learner: boolean }): Promise<MemberStatus>;
  promoteMember(id: number, options?: CallOptions): Promise<void>;
  removeMember(id: number, options?: RemoveMemberOptions): Promise<void>;
  updateMember(member: MemberRecord, options?: CallOptions): Promise<void>;
  moveLeader(to: number, options?: CallOptions): Promise<void>;
  /** The node as a whole, with all its stores. Absent if there is no node behind this core. */
  readonly node?: WholeNode | undefined;
  /** Users and permissions. Absent if this core does not support authentication. */
  readonly users?: CoreUsers;
  /** Disk and peer latency measurements, if available. */
  readonly measured?: CoreMeasurements | undefined;
  /**
   * Proposes epoch records for the cluster's own use, and resolves with the current ones in the same order. See
   * `AdvanceCommand`. Absent for clients.
   */
  advance?(records: readonly EpochRecord[]): Promise<readonly EpochRecord[]>;
  /**
   * Streams a backup for `quorate snapshot restore`. With `serializable`, the backup holds this node's local state,
   * which needs no leader but may be stale.
   */
  snapshot(options?: { readonly serializable?: boolean }): AsyncIterable<Uint8Array>;
  /** Streams a backup of all the node's stores, for `quorate restore`. Absent if there is no node behind this core. */
  readonly backup?: ((options?: BackupOptions) => AsyncIterable<Uint8Array>) | undefined;
  /** Returns a consistent view of this node's current state. Absent if the state is not in this process. */
  freeze?(): StateView;
}

/** What concerns all of a node's stores together. */
export interface WholeNode {
  /** Returns the health of each store, from what this node knows. */
  health(): NodeHealth;
  /** Asks the other members whether they can do without this node. It takes up to two seconds, and never rejects. */
  stopAdvice(): Promise<StopAdvice>;
}

/** Latency measurements of a node's disk and peer connections. */
export interface CoreMeasurements {
  /** The time that each log write took to become durable. */
  readonly logWrites: Histogram;
  readonly members: readonly {
    readonly id: number;
    readonly roundTrips: Histogram;
    /** The number of messages that could not be sent. */
    readonly unsent: number;
  }[];
}

/** Authentication and authorisation, as gateways need them. Errors are `CoreError`s with etcd's messages. */
export interface CoreUsers {
  /** Whether authentication is enabled, according to this node's state. */
  readonly enabled: boolean;
  /**
   * Whether this node has restarted and not yet replayed user changes that it had applied before. Authentication is
   * then in effect whatever `enabled` says, and no data may be served, including data outside the core.
   */
  readonly isBehind?: boolean;
  /**
   * Whether this node started with an empty disk and has never caught up. Authentication may then be in effect whatever
   * `enabled` says. Treat it like `isBehind`.
   */
  readonly isUnknown?: boolean;
  /** Increases with each change to users and roles, starting at 1. */
  readonly authRevision: number;
  /**
   * Checks a password. Failed attempts are throttled by the client address `from`. Rejects with `users-off` while
   * authentication is disabled.
   */
  authenticate(name: string, password: string, from: string): Promise<Caller>;
  /**
   * Like `authenticate`, but also works before authentication is enabled, for long-lived connections. Resolves with
   * `undefined` if it is disabled and the user does not exist.
   */
  authenticateEarly?(name: string, password: string, from: string): Promise<Caller | undefined>;
  /** Issues a token that every member accepts for a few minutes. */
  tokenFor(caller: Caller): string;
  /** Returns the user that a token was issued to. Throws `invalid-token`. */
  callerOf(token: string): Caller;
  /** Whether this node, in its current state, accepts the token. If not, see `catchUp`. */
  accepts?(token: string): boolean;
  /**
   * Resolves once this node knows everything that a token issued before the call depends on. Call it, and check again,
   * before refusing a token. Rejects with a retryable error if there is no leader.
   */
  catchUp?(options?: CallOptions): Promise<void>;
  /**
   * Returns a view of the core that enforces this caller's permissions. Its watches end when a permission is revoked.
   */
  as(who: Principal): Core;
  /** Checks read permission on a range. Returns the error to report, or `undefined` if the caller has permission. */
  objectionToReading(range: Pick<RangeRequest, 'key' | 'rangeEnd'>): CoreError | undefined;
  /** Checks write permission on a whole range. Returns the error to report, or `undefined` if the caller has it. */
  objectionToWriting?(range: Pick<RangeRequest, 'key' | 'rangeEnd'>): CoreError | undefined;
  /** Checks permission to administer the cluster. Returns the error to report, or `undefined` if the caller has it. */
  objectionToAdministration?(): CoreError | undefined;
  change(
    change: UserChange,
    options?: CallOptions,
  ): Promise<{ readonly revision: number; readonly authRevision: number }>;
  /** Returns the selected user or role, or all of them. Password hashes are never included. */
  show(subject: UserSubject, options?: CallOptions): Promise<AuthInfo>;
}

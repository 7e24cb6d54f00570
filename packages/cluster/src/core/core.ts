import type { Histogram } from '@quorate/env';
import type { EpochRecord } from '../protocol/epoch-records.ts';
import type { CoreError } from '../protocol/errors.ts';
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
import type { CallOptions, CoreStatus, LeaseStatus, MemberStatus } from '../protocol/statuses.ts';
import type { Caller, ShownUsers, UserChange, UserSubject, Who } from '../protocol/users.ts';
import type { StateView } from './state-view.ts';

export interface WatchHandle extends Disposable {
  /** Asks for a `progress` message once everything up to now has been delivered. */
  requestProgress(): void;
  /** Back-pressure: while paused, nothing is delivered and the watcher falls behind without losing events. */
  pause(): void;
  resume(): void;
  /** The revision up to which this watcher has been served. */
  readonly revision: number;
}

/**
 * The consistent core as seen from inside one of its nodes: any member, leader or not (requests that only the leader can serve are
 * forwarded). Every rejection is a `CoreError`. The native client has the same shape over a connection.
 */
export interface Core {
  readonly status: CoreStatus;
  readonly members: readonly MemberStatus[];
  /** This node has its data: what was acknowledged some seconds ago has been applied here. Absent where that is not known. */
  readonly isCurrent?: boolean;
  /**
   * Whether a client who has so many requests under way at this node, with so many bytes, may ask for more. For servers, so that one client does not shut out
   * the others. Absent where there is no need.
   */
  hasRoomFor?(requests: number, bytes: number): boolean;
  write<K extends WriteRequest['kind']>(
    request: Extract<WriteRequest, { kind: K }>,
    options?: CallOptions,
  ): Promise<WriteResponseOf[K]>;
  range(request: RangeRequest, options?: CallOptions & { serializable?: boolean }): Promise<RangeResponse>;
  /** Messages are delivered in order, never inside this call. After `canceled` nothing more comes. */
  watch(request: WatchRequest, deliver: (message: WatchMessage) => void): WatchHandle;
  grantLease(request: Omit<LeaseGrantRequest, 'kind'>, options?: CallOptions): Promise<LeaseGrantResponse>;
  /** Resolves with the TTL now in force, or 0 when there is no such lease. */
  keepAlive(
    leaseId: number,
    options?: CallOptions,
  ): Promise<{ readonly ttlSeconds: number; readonly revision: number }>;
  leaseStatus(leaseId: number, options?: CallOptions & { keys?: boolean }): Promise<LeaseStatus>;
  /** With `serializable` those that this node knows, whether or not there is a leader. */
  leases(options?: CallOptions & { serializable?: boolean }): Promise<readonly number[]>;
  /**
   * Resolves once this node has everything that was acknowledged before the call, `members` included. `what` is said in the error when there is no majority.
   * Absent where there is nobody to ask.
   */
  barrier?(what: string, options?: CallOptions): Promise<void>;
  /** Hash of all versions up to `revision` (0: now), equal on all members; with the compact revision it starts from (−1 when none). */
  hash(
    revision: number,
  ): Promise<{ readonly hash: number; readonly revision: number; readonly compactRevision: number }>;
  addMember(member: Omit<MemberRecord, 'id'>, options: CallOptions & { learner: boolean }): Promise<MemberStatus>;
  promoteMember(id: number, options?: CallOptions): Promise<void>;
  removeMember(id: number, options?: CallOptions): Promise<void>;
  updateMember(member: MemberRecord, options?: CallOptions): Promise<void>;
  moveLeader(to: number, options?: CallOptions): Promise<void>;
  /** Users and their permissions. Absent where there can be none. */
  readonly users?: CoreUsers;
  /** How this node's disk and its ways to the other members fare. Absent where that is not known. */
  readonly measured?: CoreMeasurements | undefined;
  /**
   * To be called before the first compaction by servers whose clients compare their history with that of another system: `StateView.placesFrom` is then its
   * beginning. Earlier releases cannot be members any more. Nothing happens once there was a compaction, or while some member is not there. Absent where there
   * is nothing to keep.
   */
  keepPlaces?(): Promise<void>;
  /** For the cluster itself: see `AdvanceCommand`. Resolves with the records that count now, in the same order. Absent for clients. */
  advance?(records: readonly EpochRecord[]): Promise<readonly EpochRecord[]>;
  /** The state as a stream that `quorate snapshot restore` reads. With `serializable` that of this node, whether or not there is a leader. */
  snapshot(options?: { readonly serializable?: boolean }): AsyncIterable<Uint8Array>;
  /** What this node has at this moment. Absent where the state is not in this process. */
  freeze?(): StateView;
}

export interface CoreMeasurements {
  /** Of each write to the log, until it was on the disk. */
  readonly logWrites: Histogram;
  readonly members: readonly {
    readonly id: number;
    readonly roundTrips: Histogram;
    /** Messages that could not be sent. */
    readonly unsent: number;
  }[];
}

/** Who may do what, as a gateway needs it. Rejections and refusals are `CoreError`s with etcd's words. */
export interface CoreUsers {
  /** Requests need a name. */
  readonly enabled: boolean;
  /**
   * This node has been started again and has not yet come, in its log, to the users that it knew before: names count, whatever `enabled` says. What is kept
   * outside of the core must not be given to anybody meanwhile.
   */
  readonly isBehind?: boolean;
  /** This node began with an empty disk and has never caught up: names may count, whatever `enabled` says. The same holds meanwhile as for `isBehind`. */
  readonly isUnknown?: boolean;
  /** Counts the changes of users and roles, from 1. */
  readonly authRevision: number;
  /** Looks at a password. `from` tells the places apart whose wrong ones slow them down. Rejects with `users-off` while names do not count. */
  authenticate(name: string, password: string, from: string): Promise<Caller>;
  /** The same while names do not count yet, for a connection that is to last until they do. Undefined when there is no such user. */
  authenticateEarly?(name: string, password: string, from: string): Promise<Caller | undefined>;
  /** A text that stands for that caller at every member, for some minutes. */
  tokenFor(caller: Caller): string;
  /** Throws `invalid-token`. */
  callerOf(token: string): Caller;
  /** The same core for that caller: what his roles do not permit is refused, and ends when it is no longer permitted. */
  as(who: Who): Core;
  /** Why the caller may not read that range now; undefined when he may. */
  objectionToReading(range: Pick<RangeRequest, 'key' | 'rangeEnd'>): CoreError | undefined;
  /** The same to writing all of it. */
  objectionToWriting?(range: Pick<RangeRequest, 'key' | 'rangeEnd'>): CoreError | undefined;
  /** The same to what concerns the whole cluster. */
  objectionToAdministration?(): CoreError | undefined;
  change(
    change: UserChange,
    options?: CallOptions,
  ): Promise<{ readonly revision: number; readonly authRevision: number }>;
  /** Of `subject`, or everything. No passwords, and no hashes. */
  show(subject: UserSubject, options?: CallOptions): Promise<ShownUsers>;
}

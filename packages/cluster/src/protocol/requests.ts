/**
 * The core's requests and responses, which follow etcd's v3 data model. The native client, the etcd gateway and the
 * state machine all use them. Keys and values are bytes; for lease ids see `leaseIdOf`.
 */

/** One version of a key. In a delete event only `key` and `modRevision` are meaningful. */
export interface KeyValue {
  /** The key. Decode it with `toText`. */
  readonly key: Uint8Array;
  /** The value. Decode it with `toText`. */
  readonly value: Uint8Array;
  /** The revision at which the key was created. */
  readonly createRevision: number;
  /** The revision of the write that produced this version. */
  readonly modRevision: number;
  /** The number of puts since the key was created, or 0 if it is deleted. */
  readonly version: number;
  /** The id of the lease that the key is attached to, or 0. */
  readonly lease: number;
}

/** Sets a key's value. */
export interface PutRequest {
  readonly kind: 'put';
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** The lease to attach the key to. 0 detaches it from any lease. */
  readonly lease?: number;
  readonly prevKv?: boolean;
  /** Keeps the current value. `value` must be empty, and the key must exist. */
  readonly ignoreValue?: boolean;
  /** Keeps the current lease. `lease` must be 0, and the key must exist. */
  readonly ignoreLease?: boolean;
}
/** The result of a put. */
export interface PutResponse {
  readonly kind: 'put';
  /** The revision of the write. */
  readonly revision: number;
  /** The key's previous version, if it was requested and the key existed. */
  readonly prevKv?: KeyValue | undefined;
}

export type SortOrder = 'none' | 'ascend' | 'descend';
export type SortTarget = 'key' | 'version' | 'create' | 'mod' | 'value';

/** Reads a key or a range of keys. */
export interface RangeRequest {
  readonly kind: 'range';
  readonly key: Uint8Array;
  /** The exclusive end of the range. Absent or empty selects the single key; `[0]` selects all keys from `key` on. */
  readonly rangeEnd?: Uint8Array | undefined;
  /** The maximum number of keys to return, or 0 for no limit. */
  readonly limit?: number;
  /** The revision to read at, or 0 for the latest. */
  readonly revision?: number;
  readonly sortOrder?: SortOrder;
  readonly sortTarget?: SortTarget;
  readonly keysOnly?: boolean;
  readonly countOnly?: boolean;
  readonly minModRevision?: number;
  readonly maxModRevision?: number;
  readonly minCreateRevision?: number;
  readonly maxCreateRevision?: number;
}
/** The result of a range read. */
export interface RangeResponse {
  readonly kind: 'range';
  /** The cluster's revision at the time of the read. */
  readonly revision: number;
  /** The keys found, with their values. */
  readonly kvs: readonly KeyValue[];
  /** Whether the limit left keys out. */
  readonly more: boolean;
  /** The number of keys in the range, before the limit and filters. */
  readonly count: number;
}

/** Deletes a key or a range of keys. */
export interface DeleteRangeRequest {
  readonly kind: 'delete-range';
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array | undefined;
  readonly prevKv?: boolean;
}
/** The result of a delete. */
export interface DeleteRangeResponse {
  readonly kind: 'delete-range';
  /** The cluster's revision after the delete. */
  readonly revision: number;
  /** The number of keys deleted. */
  readonly deleted: number;
  /** The deleted entries, if they were requested. */
  readonly prevKvs: readonly KeyValue[];
}

export type CompareResult = 'equal' | 'greater' | 'less' | 'not-equal';
/** A condition of a transaction. */
export type Compare = {
  readonly key: Uint8Array;
  /** If set, the comparison must hold for every key in the range. */
  readonly rangeEnd?: Uint8Array | undefined;
  readonly result: CompareResult;
} & (
  | { readonly target: 'version' | 'create' | 'mod' | 'lease'; readonly operand: number }
  | { readonly target: 'value'; readonly operand: Uint8Array }
);

/** An operation in a branch of a transaction. */
export type TxnOperation = PutRequest | RangeRequest | DeleteRangeRequest | TxnRequest;
/** Atomically runs `success` if all comparisons hold, and otherwise `failure`. */
export interface TxnRequest {
  readonly kind: 'txn';
  readonly compare: readonly Compare[];
  readonly success: readonly TxnOperation[];
  readonly failure: readonly TxnOperation[];
}
export type TxnOperationResponse = PutResponse | RangeResponse | DeleteRangeResponse | TxnResponse;
/** The result of a transaction. */
export interface TxnResponse {
  readonly kind: 'txn';
  /** The cluster's revision after the transaction. */
  readonly revision: number;
  /** Whether all comparisons held. */
  readonly succeeded: boolean;
  /** One response for each operation of the branch that ran. */
  readonly responses: readonly TxnOperationResponse[];
}

/** Atomically adds to an integer stored as decimal text. A missing key counts as 0. */
export interface AddRequest {
  readonly kind: 'add';
  readonly key: Uint8Array;
  readonly by: number;
}
/** The result of an add. */
export interface AddResponse {
  readonly kind: 'add';
  readonly revision: number;
  /** The new value. */
  readonly value: number;
}

export interface CompactRequest {
  readonly kind: 'compact';
  readonly revision: number;
}
export interface CompactResponse {
  readonly kind: 'compact';
  readonly revision: number;
}

export interface LeaseGrantRequest {
  readonly kind: 'lease-grant';
  /** The lease's id, or 0 to let the cluster choose. */
  readonly id: number;
  readonly ttlSeconds: number;
}
export interface LeaseGrantResponse {
  readonly kind: 'lease-grant';
  readonly revision: number;
  readonly id: number;
  /** The granted TTL, which can be longer than the requested one. */
  readonly ttlSeconds: number;
}
export interface LeaseRevokeRequest {
  readonly kind: 'lease-revoke';
  readonly id: number;
  /**
   * For an expiry, the term of the leader that detected it; otherwise 0 or absent. The request fails with
   * `leader-changed` if a later leader has taken over the leases. See `LeaseEpochCommand`.
   */
  readonly leaderTerm?: number;
}
export interface LeaseRevokeResponse {
  readonly kind: 'lease-revoke';
  readonly revision: number;
}

/** Activates or deactivates one of etcd's alarms, `corrupt` and `no-space`, for the member with id `memberId`. */
export interface AlarmRequest {
  readonly kind: 'alarm';
  readonly action: 'activate' | 'deactivate';
  readonly alarm: AlarmKind;
  readonly memberId: number;
}
export type AlarmKind = 'no-space' | 'corrupt';
export interface Alarm {
  readonly alarm: AlarmKind;
  readonly memberId: number;
}
export interface AlarmResponse {
  readonly kind: 'alarm';
  readonly revision: number;
  readonly alarms: readonly Alarm[];
}

/** A member's name and addresses. The records are replicated, so that members and clients can find each other. */
export interface MemberRecord {
  readonly id: number;
  readonly name: string;
  /** `host:port` of the native protocol. */
  readonly peerAddress: string;
  /** The URLs of the member's etcd gateway. */
  readonly clientUrls: readonly string[];
}
export interface MemberPutRequest {
  readonly kind: 'member-put';
  readonly member: MemberRecord;
}
export interface MemberRemoveRequest {
  readonly kind: 'member-remove';
  readonly id: number;
}
export interface MemberChangeResponse {
  readonly kind: 'member';
  readonly revision: number;
  readonly members: readonly MemberRecord[];
}

/** Applies `request` even while the `no-space` alarm is active, and responds as it would. */
export interface DrainRequest {
  readonly kind: 'drain';
  readonly request: TxnRequest | LeaseGrantRequest;
}

/** Any request that goes through the Raft log. */
export type WriteRequest =
  | PutRequest
  | DeleteRangeRequest
  | TxnRequest
  | AddRequest
  | CompactRequest
  | LeaseGrantRequest
  | LeaseRevokeRequest
  | AlarmRequest
  | MemberPutRequest
  | MemberRemoveRequest;
export type WriteResponse =
  | PutResponse
  | DeleteRangeResponse
  | TxnResponse
  | AddResponse
  | CompactResponse
  | LeaseGrantResponse
  | LeaseRevokeResponse
  | AlarmResponse
  | MemberChangeResponse;

/** Maps each kind of write to its response type. */
export interface WriteResponseOf {
  readonly put: PutResponse;
  readonly 'delete-range': DeleteRangeResponse;
  readonly txn: TxnResponse;
  readonly add: AddResponse;
  readonly compact: CompactResponse;
  readonly 'lease-grant': LeaseGrantResponse;
  readonly 'lease-revoke': LeaseRevokeResponse;
  readonly alarm: AlarmResponse;
  readonly 'member-put': MemberChangeResponse;
  readonly 'member-remove': MemberChangeResponse;
}

export interface WatchRequest {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array | undefined;
  /** The first revision to deliver, or 0 for the one after the current revision. */
  readonly startRevision?: number;
  readonly prevKv?: boolean;
  /**
   * With `prevKv`, cancels the watch as compacted if an event's previous version has been compacted. Otherwise that
   * event arrives without it, as in etcd. Always set for native clients.
   */
  readonly requirePrevKv?: boolean;
  readonly withoutPuts?: boolean;
  readonly withoutDeletes?: boolean;
}
/** One change to a key. */
export interface WatchEvent {
  /** Whether the key was written or deleted. */
  readonly type: 'put' | 'delete';
  /** The key's new version. */
  readonly kv: KeyValue;
  /** The key's previous version, if it was requested and still exists in the history. */
  readonly prevKv?: KeyValue | undefined;
}
/** A message to a watcher. `created` comes first and `canceled` last. All events of a revision arrive together. */
export type WatchMessage =
  | { readonly kind: 'created'; readonly revision: number }
  | { readonly kind: 'events'; readonly revision: number; readonly events: readonly WatchEvent[] }
  /** Everything up to and including `revision` has been delivered. */
  | { readonly kind: 'progress'; readonly revision: number }
  | {
      readonly kind: 'canceled';
      readonly revision: number;
      readonly reason: string;
      /**
       * The oldest available revision. Set if the watch was canceled because the history it needs has been compacted.
       */
      readonly compactRevision: number | undefined;
    };

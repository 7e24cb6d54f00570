import type { ReplicatedUsers } from '../core/machine/auth/replicated-users.ts';
import type { KeySpace } from '../core/machine/keys/key-space.ts';
import type { Lease, ReplicatedLeases } from '../core/machine/leases/replicated-leases.ts';
import type { Sliced } from '../core/machine/work-meter.ts';
import type { KeyedPut } from '../protocol/codec/key-requests.ts';
import type { EpochRecord } from '../protocol/epoch-records.ts';
import type { CoreError } from '../protocol/errors.ts';
import type {
  Alarm,
  AlarmKind,
  DeleteRangeRequest,
  DeleteRangeResponse,
  LeaseRevokeResponse,
  MemberRecord,
  PutResponse,
  TxnRequest,
  TxnResponse,
} from '../protocol/requests.ts';

/**
 * The state that commands read and change. This file imports only types from the state machine, so that clients can
 * encode commands without loading it.
 */
export interface ReplicatedState {
  readonly space: KeySpace;
  readonly leases: ReplicatedLeases;
  readonly users: ReplicatedUsers;
  readonly members: Map<number, MemberRecord>;
  readonly alarms: Alarm[];
  /** Epoch records by name. */
  readonly epochs: Map<string, EpochRecord>;
  readonly sessions: { open(id: number): void; close(id: number): void; closeAllOf(owner: string): void };
  /** The position of the current command among all commands in the log. New ids are derived from it. */
  readonly ordinal: number;
  /** The protocol version that all members support. */
  commonVersion: number;
  /** A scratch object that each put is decoded into. */
  readonly put: KeyedPut;
  hasAlarm(kind: AlarmKind): boolean;
  /** Applies a validated put as one revision. Returns an error if its lease, or a key that it needs, does not exist. */
  putKey(put: KeyedPut): PutResponse | CoreError;
  deleteKeys(request: DeleteRangeRequest): Sliced<DeleteRangeResponse>;
  transact(request: TxnRequest): Sliced<TxnResponse | CoreError>;
  /** Deletes the lease and its keys, in key order and in one revision. */
  revokeLease(lease: Lease): Sliced<LeaseRevokeResponse>;
}

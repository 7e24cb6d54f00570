import type { KeySpace } from '../core/machine/key-space.ts';
import type { ReplicatedLeases } from '../core/machine/replicated-leases.ts';
import type { ReplicatedUsers } from '../core/machine/replicated-users.ts';
import type { KeyedPut } from '../protocol/codec/key-requests.ts';
import type { EpochRecord } from '../protocol/epoch-records.ts';
import type { CoreError } from '../protocol/errors.ts';
import type {
  Alarm,
  AlarmKind,
  DeleteRangeRequest,
  DeleteRangeResponse,
  MemberRecord,
  PutResponse,
  TxnRequest,
  TxnResponse,
} from '../protocol/requests.ts';

/**
 * What a command can read and change. Only types lead from here to the state machine: a client, which encodes commands and never carries one out, does not
 * load it.
 */
export interface ReplicatedState {
  readonly space: KeySpace;
  readonly leases: ReplicatedLeases;
  readonly users: ReplicatedUsers;
  readonly members: Map<number, MemberRecord>;
  readonly alarms: Alarm[];
  /** By name. */
  readonly epochs: Map<string, EpochRecord>;
  readonly sessions: { open(id: number): void; close(id: number): void; closeAllOf(owner: string): void };
  /** The number of this command among all of the log: what ids are made from. */
  readonly ordinal: number;
  /** The protocol version that all members speak. */
  commonVersion: number;
  /** What every put is read into; means nothing between two. */
  readonly put: KeyedPut;
  hasAlarm(kind: AlarmKind): boolean;
  /** Carries out what has been checked, as one revision, unless the state has something to say against it. */
  putKey(put: KeyedPut): PutResponse | CoreError;
  deleteKeys(request: DeleteRangeRequest): DeleteRangeResponse;
  transact(request: TxnRequest): TxnResponse | CoreError;
}

import { IdempotentReceiver } from '@quorate/patterns/transactions';
import type { ReplicatedState } from '../../commands/replicated-state.ts';
import { KeyedPut } from '../../protocol/codec/key-requests.ts';
import type { EpochRecord } from '../../protocol/epoch-records.ts';
import type { CoreError } from '../../protocol/errors.ts';
import type {
  Alarm,
  AlarmKind,
  DeleteRangeRequest,
  DeleteRangeResponse,
  MemberRecord,
  PutResponse,
  TxnRequest,
  TxnResponse,
} from '../../protocol/requests.ts';
import { KeySpace } from './key-space.ts';
import { ReplicatedLeases } from './replicated-leases.ts';
import { ReplicatedUsers } from './replicated-users.ts';
import type { Reply } from './reply.ts';
import { applyTxn } from './txn.ts';
import { applyDeleteRange, applyPut, objectToPut } from './writes.ts';

/** Bounds of what is replicated; all members must have the same, so they are not options. */
export const SESSIONS_MAX: number = 8192;
/** Requests that one session may have unacknowledged. */
export const SESSION_WINDOW_MAX: number = 4096;
export const SESSION_REPLIES_BYTES_MAX: number = 64 * 1024 * 1024;

/** Everything that the log determines: equal on all members that have applied the same entries. */
export class CoreState implements ReplicatedState {
  readonly leases: ReplicatedLeases = new ReplicatedLeases();
  readonly space: KeySpace = new KeySpace(this.leases);
  readonly members: Map<number, MemberRecord> = new Map();
  readonly users: ReplicatedUsers = new ReplicatedUsers();
  readonly alarms: Alarm[] = [];
  readonly epochs: Map<string, EpochRecord> = new Map();
  readonly sessions: IdempotentReceiver<Reply> = new IdempotentReceiver<Reply>({
    sessionsMax: SESSIONS_MAX,
    windowMax: SESSION_WINDOW_MAX,
    weightMax: SESSION_REPLIES_BYTES_MAX,
    weigh: (reply) => reply.weight,
  });
  /** The protocol version that all members speak. Commands of later ones are refused. */
  commonVersion = 1;
  /** Commands seen so far, of whatever kind: what ids are made from, so that none is ever given out twice. */
  ordinal = 0;
  /** The last entry that this state contains. */
  appliedIndex = 0;
  /** What every put is read into; means nothing between two. */
  readonly put: KeyedPut = new KeyedPut();

  putKey(put: KeyedPut): PutResponse | CoreError {
    const objection = objectToPut(this.space, this.leases, put);
    if (objection !== undefined) return objection;
    const response = applyPut(this.space, put);
    this.space.commit();
    return response;
  }

  deleteKeys(request: DeleteRangeRequest): DeleteRangeResponse {
    const response = applyDeleteRange(this.space, request);
    this.space.commit();
    return response;
  }

  transact(request: TxnRequest): TxnResponse | CoreError {
    const response = applyTxn(this.space, this.leases, request);
    this.space.commit();
    return response;
  }

  hasAlarm(kind: AlarmKind): boolean {
    for (const { alarm } of this.alarms) if (alarm === kind) return true;
    return false;
  }
}

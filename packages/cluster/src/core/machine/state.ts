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
  LeaseRevokeResponse,
  MemberRecord,
  PutResponse,
  TxnRequest,
  TxnResponse,
} from '../../protocol/requests.ts';
import { ReplicatedUsers } from './auth/replicated-users.ts';
import { KeySpace } from './keys/key-space.ts';
import { deleteLeaseKeys } from './leases/lease-keys.ts';
import { type Lease, ReplicatedLeases } from './leases/replicated-leases.ts';
import type { Reply } from './reply.ts';
import { applyTxn } from './txn.ts';
import { type Sliced, WorkMeter } from './work-meter.ts';
import { applyDeleteRange, applyPut, validatePut } from './writes.ts';

/** These limits are not options, because they must be equal on all members. */
export const SESSIONS_MAX: number = 8192;
/** Maximum number of unacknowledged requests in one session. */
export const SESSION_WINDOW_MAX: number = 4096;
export const SESSION_REPLIES_BYTES_MAX: number = 64 * 1024 * 1024;

/** The replicated state, which is equal on all members that have applied the same entries. */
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
  /** The protocol version that all members support. Commands from later versions are refused. */
  commonVersion = 1;
  /** The number of commands applied so far. Ids are derived from it, so that none is issued twice. */
  ordinal = 0;
  /** The index of the last entry that has been applied completely. */
  appliedIndex = 0;
  /** Decides where applying yields to the event loop. It is local to this member. */
  meter: WorkMeter = new WorkMeter();
  /** A scratch object that each put is decoded into. */
  readonly put: KeyedPut = new KeyedPut();

  putKey(put: KeyedPut): PutResponse | CoreError {
    const rejection = validatePut(this.space, this.leases, put);
    if (rejection !== undefined) return rejection;
    const response = applyPut(this.space, put, this.meter);
    this.space.commit();
    return response;
  }

  *deleteKeys(request: DeleteRangeRequest): Sliced<DeleteRangeResponse> {
    const response = yield* applyDeleteRange(this.space, request, this.meter);
    this.space.commit();
    return response;
  }

  *transact(request: TxnRequest): Sliced<TxnResponse | CoreError> {
    const response = yield* applyTxn(this.space, this.leases, request, this.meter);
    this.space.commit();
    return response;
  }

  *revokeLease(lease: Lease): Sliced<LeaseRevokeResponse> {
    yield* deleteLeaseKeys(this.space, lease, this.meter);
    this.space.commit();
    this.leases.remove(lease.id);
    return { kind: 'lease-revoke', revision: this.space.revision };
  }

  hasAlarm(kind: AlarmKind): boolean {
    for (const { alarm } of this.alarms) if (alarm === kind) return true;
    return false;
  }
}

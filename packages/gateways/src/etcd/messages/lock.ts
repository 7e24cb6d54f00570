/** `v3lockpb` messages. */
import { bytes, embedded } from '../protobuf/fields.ts';
import { leaseId } from '../protobuf/ids.ts';
import { type MessageType, message } from '../protobuf/message.ts';
import { type HeaderOnly, ResponseHeader } from './kv.ts';

export interface LockRequest {
  readonly name: Uint8Array;
  /** The lease for the lock's key. With 0, the server grants a 60-second lease. */
  readonly lease: number;
}
export const LockRequest: MessageType<LockRequest> = message('LockRequest', { name: bytes(1), lease: leaseId(2) });

export interface LockResponse {
  readonly header: ResponseHeader | undefined;
  /** The holder's key, which exists as long as the lock is held. */
  readonly key: Uint8Array;
}
export const LockResponse: MessageType<LockResponse> = message('LockResponse', {
  header: embedded(1, ResponseHeader),
  key: bytes(2),
});

export interface UnlockRequest {
  readonly key: Uint8Array;
}
export const UnlockRequest: MessageType<UnlockRequest> = message('UnlockRequest', { key: bytes(1) });
export const UnlockResponse: MessageType<HeaderOnly> = message('UnlockResponse', {
  header: embedded(1, ResponseHeader),
});

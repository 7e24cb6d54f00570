/** `v3electionpb` messages. */
import { bytes, embedded, int64 } from '../protobuf/fields.ts';
import { leaseId } from '../protobuf/ids.ts';
import { type MessageType, message } from '../protobuf/message.ts';
import { type HeaderOnly, KeyValue, ResponseHeader } from './kv.ts';

export interface LeaderKey {
  readonly name: Uint8Array;
  /** The candidate's key, which exists while it is campaigning or is the leader. */
  readonly key: Uint8Array;
  /** The revision that created the key. */
  readonly rev: number;
  readonly lease: number;
}
export const LeaderKey: MessageType<LeaderKey> = message('LeaderKey', {
  name: bytes(1),
  key: bytes(2),
  rev: int64(3),
  lease: leaseId(4),
});

export interface CampaignRequest {
  readonly name: Uint8Array;
  /** The lease for the candidate's key. With 0, the server grants a 60-second lease. */
  readonly lease: number;
  readonly value: Uint8Array;
}
export const CampaignRequest: MessageType<CampaignRequest> = message('CampaignRequest', {
  name: bytes(1),
  lease: leaseId(2),
  value: bytes(3),
});

export interface CampaignResponse {
  readonly header: ResponseHeader | undefined;
  readonly leader: LeaderKey | undefined;
}
export const CampaignResponse: MessageType<CampaignResponse> = message('CampaignResponse', {
  header: embedded(1, ResponseHeader),
  leader: embedded(2, LeaderKey),
});

export interface ProclaimRequest {
  readonly leader: LeaderKey | undefined;
  readonly value: Uint8Array;
}
export const ProclaimRequest: MessageType<ProclaimRequest> = message('ProclaimRequest', {
  leader: embedded(1, LeaderKey),
  value: bytes(2),
});
export const ProclaimResponse: MessageType<HeaderOnly> = message('ProclaimResponse', {
  header: embedded(1, ResponseHeader),
});

export interface LeaderRequest {
  readonly name: Uint8Array;
}
export const LeaderRequest: MessageType<LeaderRequest> = message('LeaderRequest', { name: bytes(1) });

export interface LeaderResponse {
  readonly header: ResponseHeader | undefined;
  readonly kv: KeyValue | undefined;
}
export const LeaderResponse: MessageType<LeaderResponse> = message('LeaderResponse', {
  header: embedded(1, ResponseHeader),
  kv: embedded(2, KeyValue),
});

export interface ResignRequest {
  readonly leader: LeaderKey | undefined;
}
export const ResignRequest: MessageType<ResignRequest> = message('ResignRequest', { leader: embedded(1, LeaderKey) });
export const ResignResponse: MessageType<HeaderOnly> = message('ResignResponse', {
  header: embedded(1, ResponseHeader),
});

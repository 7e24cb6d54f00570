export { CompactedError, CoreError, type CoreErrorCode, type Outcome } from '../protocol/errors.ts';
export {
  coreHealthOf,
  type HealthProblem,
  type HealthSource,
  type LossCost,
  type NodeHealth,
  type StopAdvice,
  type StoreHealth,
  type StoreName,
} from '../protocol/health.ts';
export { learnerNameAt } from '../protocol/learner-name.ts';
export { exactLeaseId, isLeaseId, leaseIdOf, NONEXISTENT_LEASE } from '../protocol/lease-id.ts';
export { coreError, errorText } from '../protocol/messages.ts';
export type {
  AddRequest,
  AddResponse,
  Alarm,
  AlarmKind,
  AlarmRequest,
  AlarmResponse,
  CompactRequest,
  CompactResponse,
  Compare,
  CompareResult,
  DeleteRangeRequest,
  DeleteRangeResponse,
  KeyValue,
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseRevokeRequest,
  LeaseRevokeResponse,
  MemberChangeResponse,
  MemberPutRequest,
  MemberRecord,
  MemberRemoveRequest,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  SortOrder,
  SortTarget,
  TxnOperation,
  TxnOperationResponse,
  TxnRequest,
  TxnResponse,
  WatchEvent,
  WatchMessage,
  WatchRequest,
  WriteRequest,
  WriteResponse,
  WriteResponseOf,
} from '../protocol/requests.ts';
export { RETRY_HINTS, type RetryReason, retryReason } from '../protocol/retry-hints.ts';
export { revisionBefore } from '../protocol/revision-gaps.ts';
export type {
  BackupOptions,
  CallOptions,
  CoreStatus,
  LeaseStatus,
  MemberStatus,
  RemoveMemberOptions,
} from '../protocol/statuses.ts';
export type {
  Access,
  AuthInfo,
  Caller,
  Permission,
  Principal,
  RoleInfo,
  UserAction,
  UserChange,
  UserInfo,
  UserSubject,
} from '../protocol/users.ts';
export { isWaitQueueKey } from '../protocol/wait-queue-key.ts';
export {
  AUDITED_KEYS_MAX,
  type Audit,
  type AuditEntry,
  type AuditedKey,
  auditedChange,
  auditedKey,
  auditedKvKey,
  auditedMutations,
  isAuthError,
} from './audit.ts';
export type { Core, CoreMeasurements, CoreUsers, WatchHandle, WholeNode } from './core.ts';
export type { StateView, StoredUser, StoredUsers, VersionView } from './state-view.ts';

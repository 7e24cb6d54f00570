export { findAddress, formatAddress, isLoopback, parseAddress } from '../protocol/addresses.ts';
export { CompactedError, CoreError, type CoreErrorCode, type Outcome } from '../protocol/errors.ts';
export type { HealthProblem, NodeHealth, StopAdvice, StoreHealth, StoreName } from '../protocol/health.ts';
export { exactLeaseId, leaseIdOf } from '../protocol/lease-id.ts';
export type {
  AddResponse,
  Compare,
  DeleteRangeResponse,
  KeyValue,
  MemberRecord,
  PutResponse,
  RangeResponse,
  TxnOperation,
  TxnResponse,
  WatchEvent,
} from '../protocol/requests.ts';
export type {
  BackupOptions,
  CallOptions,
  CoreStatus,
  MemberStatus,
  RemoveMemberOptions,
} from '../protocol/statuses.ts';
export type {
  Access,
  AuthInfo,
  Permission,
  RoleInfo,
  UserAction,
  UserChange,
  UserInfo,
  UserSubject,
} from '../protocol/users.ts';
export type * from './administration.ts';
export * from './client.ts';
export type * from './key-calls.ts';
export * from './keys.ts';
export type * from './lease.ts';
export * from './operations.ts';
export type * from './options.ts';
export type * from './recipes/barrier.ts';
export type * from './recipes/double-barrier.ts';
export * from './recipes/election.ts';
export type * from './recipes/holding.ts';
export type * from './recipes/lock.ts';
export type * from './recipes/semaphore.ts';
export type * from './recipes/sequence.ts';
export type * from './recipes/settings.ts';
export type * from './watcher.ts';

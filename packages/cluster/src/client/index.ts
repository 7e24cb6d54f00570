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
export type { ClusterAdministration } from './administration.ts';
export { Client, connect } from './client.ts';
export type { ReadOptions, ScanOptions } from './key-calls.ts';
export { type Bytes, type Keys, prefixEnd, toBytes, toText } from './keys.ts';
export type { Lease } from './lease.ts';
export {
  absent,
  type Comparison,
  createRevision,
  type DeleteOptions,
  get,
  modRevision,
  type PutOptions,
  present,
  put,
  type RangeOptions,
  remove,
  type Transaction,
  value,
  version,
} from './operations.ts';
export type { ClientEnv, ClientOptions } from './options.ts';
export type { Barrier } from './recipes/barrier.ts';
export type { DoubleBarrier, EnterOptions, Participation } from './recipes/double-barrier.ts';
export { type Election, type Leader, type Leadership, stillLeads } from './recipes/election.ts';
export type { AcquireOptions, Holding } from './recipes/holding.ts';
export type { Lock } from './recipes/lock.ts';
export type { Permit, Semaphore } from './recipes/semaphore.ts';
export type { Sequence } from './recipes/sequence.ts';
export type { Settings, SettingsOptions } from './recipes/settings.ts';
export type { WatchBatch, Watcher, WatchOptions } from './watcher.ts';

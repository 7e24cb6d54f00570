export type { Cache } from './cache/cache.ts';
export type { CacheGetOptions, CacheLoader, CacheOptions } from './cache/options.ts';
export { type CloseOptions, Coordinator } from './coordinator.ts';
export type {
  Ended,
  EndOptions,
  Held,
  JobTurn,
  JobWork,
  JointHeld,
  JointLock,
  Limit,
  LimitOptions,
  ListenedStore,
  Load,
  LockTakeOptions,
  Missed,
  ParkedMessage,
  SpendOptions,
  TakeOptions,
  Verdict,
} from './deprecated.ts';
export type {
  Engine,
  Joined,
  Leases,
  Logs,
  MeterLimit,
  Meters,
  PoolUse,
  Records,
  Spent,
  Stored,
  Taken,
  TakeRequest,
} from './deprecated-ports.ts';
export { EngineError, type EngineErrorCode, type EngineErrorReason } from './engine-error.ts';
export { type IdempotencyMiddleware, idempotency } from './http/idempotency.ts';
export type { IdempotencyOptions } from './http/requests.ts';
export type { Ids, IdsOptions } from './ids/ids.ts';
export type { ScheduleOptions } from './jobs/calendar.ts';
export type { JobRun, JobStatus } from './jobs/history.ts';
export type { Job, JobContext, JobHandler, JobOptions } from './jobs/job.ts';
export type { JobOutcome, MissedRunPolicy } from './jobs/job-record.ts';
export type { ConsumeOptions, RateLimiter, RateLimiterOptions, RateLimitResult, WaitOptions } from './limit/limit.ts';
export { limitDispatch } from './limit/limit-dispatch.ts';
export { type Fetch, limitFetch } from './limit/limit-fetch.ts';
export type { Semaphore, SemaphoreOptions } from './limit/semaphore.ts';
export type { HeldLock } from './lists/locks.ts';
export type { ListOptions } from './lists/options.ts';
export type { SagaStatus } from './lists/sagas.ts';
export type { Election } from './lock/election.ts';
export type { LockHandle } from './lock/held.ts';
export type { MultiLock, MultiLockHandle } from './lock/joint-lock.ts';
export type { AcquireOptions, Lock, LockAcquireOptions, LockOptions, TokenOption } from './lock/lock.ts';
export type { Access, ReadWriteLock, ReadWriteLockOptions } from './lock/read-write-lock.ts';
export type { OnceOptions } from './once/once.ts';
export type { OperationCall, OperationDetails, OperationKind } from './operations/operation.ts';
export type {
  DeadLetter,
  DeadLetterOptions,
  Deliver,
  Delivery,
  Message,
  Outbox,
  RelayOptions,
  TxOf,
} from './outbox/outbox.ts';
export type { OutboxStatus } from './outbox/outbox-store.ts';
export type {
  AcquireRequest,
  AcquireResult,
  Backend,
  ConsumeResult,
  Fence,
  Guarantees,
  HeldLease,
  LeaseStore,
  LogStore,
  PoolLimits,
  Quota,
  RateLimitStore,
  RecordStore,
  StoredRecord,
  TokenBucket,
  TransactionalStore,
} from './ports.ts';
export type { Instance, Instances, InstancesOptions } from './registry/instances.ts';
export type { RegisterOptions, Registration } from './registry/registration.ts';
export type { Settings, SettingsOptions } from './registry/settings.ts';
export type { RecoverOptions, SagaOptions, SagaRunOptions, Sagas, StepVerdict, StuckSaga } from './saga/sagas.ts';
export type { Step, StepCall, StepTools, StepUndo } from './saga/steps.ts';
export type { SagaResult } from './saga/worker.ts';
export type {
  ExpiryOptions,
  SessionOption,
  SharedChannel,
  SharedCounter,
  SharedExpiring,
  SharedMap,
  SharedPresence,
  SharedPresenceChange,
  SharedPresent,
  SharedRegister,
  SharedSession,
  SharedSet,
  SharedStore,
  SharedTexts,
  SharedTypes,
  Sharing,
  WatchableStore,
} from './sharing.ts';
export type { TypedCoordinator } from './typed-coordinator.ts';
export type { EngineEnv } from './world.ts';

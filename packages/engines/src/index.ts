export type { CloseOptions } from './api/close-options.ts';
export type { TypedCoordinator } from './api/typed-coordinator.ts';
export { Coordinator } from './coordinator.ts';
export type { Admin, AdminOptions } from './features/admin/admin.ts';
export type { Cache } from './features/cache/cache.ts';
export type { CacheGetOptions, CacheLoader, CacheOptions } from './features/cache/options.ts';
export type { ScheduleOptions } from './features/calendar/calendar.ts';
export type { MissedRunPolicy } from './features/calendar/missed.ts';
export type { JobRun } from './features/cron/history.ts';
export type { Job, JobContext, JobHandler, JobOptions } from './features/cron/job.ts';
export type { JobOutcome } from './features/cron/job-record.ts';
export type { Ids, IdsOptions } from './features/ids/ids.ts';
export type { JobStatus } from './features/inspection/jobs.ts';
export type { ListOptions } from './features/inspection/options.ts';
export type { QueueStatus, QueuesOptions } from './features/inspection/queues.ts';
export type { SagaDetails, SagaEvent, SagaListOptions, SagaStatus } from './features/inspection/sagas.ts';
export type { ScheduleStatus } from './features/inspection/schedules.ts';
export type { WorkflowStatus } from './features/inspection/workflows.ts';
export type { Election } from './features/lock/election.ts';
export type { HeldLock } from './features/lock/held-locks.ts';
export type { AcquireOptions, Lock, LockAcquireOptions, LockOptions, TokenOption } from './features/lock/lock.ts';
export type { LockHandle } from './features/lock/lock-handle.ts';
export type { LostLock } from './features/lock/lost-locks.ts';
export type { MultiLock, MultiLockHandle } from './features/lock/multi-lock.ts';
export type { OnceOptions } from './features/once/once.ts';
export type {
  DeadLetter,
  DeadLetterOptions,
  Deliver,
  Delivery,
  Message,
  Outbox,
  RelayOptions,
  TxOf,
} from './features/outbox/outbox.ts';
export type { Problem } from './features/problems/check.ts';
export type {
  QueueAttemptError,
  QueueBatchHandler,
  QueueBatchJob,
  QueueHandler,
  QueueJob,
  QueueJobInfo,
  QueueLogLine,
} from './features/queue/job.ts';
export type {
  QueueAddManyOptions,
  QueueAddOptions,
  QueueBatchOptions,
  QueueBulkOptions,
  QueueCancelAllOptions,
  QueueCountOptions,
  QueueDeleteAllOptions,
  QueueEmptyOptions,
  QueueEntry,
  QueueFinishedJob,
  QueueJobUpdate,
  QueueListFilter,
  QueueListOptions,
  QueueOptions,
  QueueRedriveAllOptions,
  QueueResultOptions,
  QueueWorkOptions,
} from './features/queue/options.ts';
export type { QueueTriggerAction } from './features/queue/producer/job-trigger.ts';
export type { StreamReference, TriggerFunction, TriggerOptions } from './features/queue/producer/triggers.ts';
export type { Queue } from './features/queue/queue.ts';
export type { QueueWorker } from './features/queue/worker/worker.ts';
export type { QueueWorkerInfo } from './features/queue/worker/worker-directory.ts';
export type { QueueJobCounts } from './features/queue-jobs/counts.ts';
export type { QueueDelay, QueueJobOptions } from './features/queue-jobs/job-options.ts';
export type { QueueSchema, QueueSchemaIssue, QueueSchemaResult } from './features/queue-jobs/schema.ts';
export { limitDispatch } from './features/rate-limit/limit-dispatch.ts';
export { type Fetch, limitFetch } from './features/rate-limit/limit-fetch.ts';
export type {
  ConsumeOptions,
  RateLimiterOptions,
  RateLimitKeyOptions,
  RateLimitResult,
  WaitOptions,
} from './features/rate-limit/options.ts';
export type { RateLimiter } from './features/rate-limit/rate-limiter.ts';
export type { Access, ReadWriteLock, ReadWriteLockOptions } from './features/read-write-lock/read-write-lock.ts';
export type { Instance, Instances, InstancesOptions } from './features/registry/instances.ts';
export type { RegisterOptions, Registration } from './features/registry/registration.ts';
export type { Settings, SettingsOptions } from './features/registry/settings.ts';
export type { SagaResult } from './features/saga/results.ts';
export type {
  RecoverOptions,
  SagaOptions,
  SagaRunOptions,
  Sagas,
  StepVerdict,
  StuckSaga,
} from './features/saga/sagas.ts';
export type { Step, StepCall, StepTools, StepUndo } from './features/saga/steps.ts';
export type {
  ScheduleCallOptions,
  ScheduleDefinition,
  ScheduleInfo,
  ScheduleListOptions,
  ScheduleOutcome,
} from './features/schedule/options.ts';
export type { Schedules, SchedulesWithin } from './features/schedule/schedules.ts';
export type { Semaphore, SemaphoreOptions } from './features/semaphore/semaphore.ts';
export type {
  AllStatsOptions,
  NamedStats,
  Stats,
  StatsDurations,
  StatsError,
  StatsFigures,
  StatsKind,
  StatsOptions,
  StatsPart,
  StatsPoint,
  StreamStatsOptions,
  WorkflowStatsOptions,
} from './features/stats/types.ts';
export type { StreamConsumer } from './features/stream/consuming/stream-consumer.ts';
export type {
  StreamBatch,
  StreamBatchHandler,
  StreamDelivery,
  StreamEntry,
  StreamEvent,
  StreamHandler,
} from './features/stream/events.ts';
export type { StreamSeekPlan, StreamSeekResult } from './features/stream/groups.ts';
export type {
  StreamAppendOptions,
  StreamBlockOptions,
  StreamConsumeOptions,
  StreamGroupOwner,
  StreamOptions,
  StreamReadOptions,
  StreamSeekOptions,
  StreamStart,
} from './features/stream/options.ts';
export type { StreamBrowseOptions, StreamPage } from './features/stream/reading/browse.ts';
export type {
  StreamBlockedPartition,
  StreamGroupStatus,
  StreamPartitionStatus,
  StreamProgress,
  StreamStatus,
} from './features/stream/status.ts';
export type { Stream, StreamAdmin } from './features/stream/stream.ts';
export type { Within } from './features/transactions/within.ts';
export type { AdminWorkflow } from './features/workflow/api/admin-workflow.ts';
export type { WorkflowClient } from './features/workflow/api/client.ts';
export type {
  WorkflowClientOf,
  WorkflowFunctionOf,
  WorkflowOf,
  WorkflowOptionsOf,
  WorkflowScopeOf,
} from './features/workflow/api/open.ts';
export type { WorkflowHistory, WorkflowReplayReport } from './features/workflow/api/replay.ts';
export type { WorkflowRuns } from './features/workflow/api/runs.ts';
export type { Workflow } from './features/workflow/api/workflow.ts';
export type { WorkflowRedriveAllOptions } from './features/workflow/control/bulk.ts';
export type { WorkflowPlannedCall, WorkflowRedrivePlan } from './features/workflow/control/redrive-plan.ts';
export type { WorkflowTriggerAction } from './features/workflow/control/triggers/run-actions.ts';
export {
  type AnyWorkflowContract,
  defineWorkflow,
  type WorkflowContract,
  type WorkflowSchemas,
  type WorkflowTypeOf,
} from './features/workflow/definition/contract.ts';
export type {
  WorkflowClientOptions,
  WorkflowOptions,
  WorkflowRedriveOptions,
  WorkflowRequestOptions,
  WorkflowSignalOptions,
  WorkflowStartOptions,
  WorkflowWorkOptions,
} from './features/workflow/definition/options.ts';
export type { WorkflowRunState } from './features/workflow/definition/run-state.ts';
export type {
  WorkflowChunkInput,
  WorkflowChunkValue,
  WorkflowNameFor,
  WorkflowReplyInput,
  WorkflowReplyValue,
  WorkflowRequestArguments,
  WorkflowRequestSchemas,
  WorkflowRequests,
  WorkflowSignalArguments,
  WorkflowSignalInput,
  WorkflowSignals,
  WorkflowSignalValue,
} from './features/workflow/definition/schemas.ts';
export type {
  WorkflowAttempt,
  WorkflowAttemptOptions,
  WorkflowCallOptions,
  WorkflowChildOptions,
  WorkflowFunction,
  WorkflowLimitOptions,
  WorkflowReceiveOptions,
  WorkflowReference,
  WorkflowRequest,
  WorkflowScope,
  WorkflowStepAttempt,
  WorkflowStepOptions,
  WorkflowTransactionOptions,
  WorkflowUndo,
  WorkflowWaitOptions,
} from './features/workflow/definition/scope.ts';
export type {
  WorkflowCountOptions,
  WorkflowFindOptions,
  WorkflowListFilter,
  WorkflowRunFilter,
  WorkflowRunPage,
} from './features/workflow/queries/filter.ts';
export type { WorkflowChunk, WorkflowOutputOptions } from './features/workflow/queries/output-reader.ts';
export type { WorkflowRunCounts } from './features/workflow/queries/queries.ts';
export type { WorkflowRunInfo, WorkflowRunSummary, WorkflowStepInfo } from './features/workflow/queries/run-info.ts';
export { type GracefulShutdownOptions, gracefulShutdown } from './integrations/http/graceful-shutdown.ts';
export { requestTransaction } from './integrations/http/idempotency/exchange.ts';
export { type ClearIdempotencyKeyOptions, clearIdempotencyKey } from './integrations/http/idempotency/keys.ts';
export { type IdempotencyMiddleware, idempotency } from './integrations/http/idempotency/middleware.ts';
export type { IdempotencyOptions } from './integrations/http/idempotency/options.ts';
export {
  type LimitRequestsOptions,
  limitRequests,
  type RateLimitMiddleware,
} from './integrations/http/rate-limit/limit-requests.ts';
export type { BackendTls, ServerRisks } from './open/access.ts';
export { type OpenBackendOptions, openBackend } from './open/open-backend.ts';
export type {
  ActorCommit,
  ActorKeyPage,
  ActorKeyQuery,
  ActorRowKey,
  ActorShardFence,
  ActorStore,
  ActorWrite,
  DueActorRow,
} from './ports/actor-store.ts';
export type {
  AcquireRequest,
  AcquireResult,
  Backend,
  BackendUse,
  ConsumeResult,
  Fence,
  Guarantees,
  HeldLease,
  KeyPage,
  LeaseStore,
  LogStore,
  PoolLimits,
  Quota,
  RateLimitStore,
  RateLimitUsage,
  RecordStore,
  StoredRecord,
  TokenBucket,
  TransactionalStore,
} from './ports/backend.ts';
export type { Capability } from './ports/capabilities.ts';
export type { DueAnswer, DueQuery, DueWork } from './ports/due-work.ts';
export type { JobCondition } from './ports/job-condition.ts';
export type {
  JobIndex,
  JobIndexEntry,
  JobIndexRange,
  JobIndexSearch,
  JobPhase,
  UnindexedJob,
} from './ports/job-index.ts';
export type {
  ClaimedLists,
  InboxResult,
  InboxSignals,
  InboxWrite,
  JobReopening,
  JobRestart,
  JournalPage,
  JournalRead,
  JournalStore,
  JournalWrite,
  ListEnd,
  OutputWrite,
} from './ports/journal-store.ts';
export type { AsideMessage, NumberedMessage, OutboxMessage, OutboxStatus, OutboxStore } from './ports/outbox-store.ts';
export type { AwaitedClaim, ClaimWait, ClaimWaiter, WakeupListener } from './ports/queue-claims.ts';
export type {
  ClaimedQueueJob,
  FinishedJobState,
  FinishRange,
  KeyedJobs,
  ListLengths,
  NewQueueJob,
  QueueClaim,
  QueueClaimRequest,
  QueueCounts,
  QueueExchange,
  QueueExtension,
  QueueJobChange,
  QueueJobState,
  QueueOutcome,
  QueuePin,
  QueueRetention,
  QueueSettlement,
  QueueStore,
  StateLimits,
  StoredQueueJob,
} from './ports/queue-store.ts';
export type { RecordBatches, RecordReplacement } from './ports/record-store.ts';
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
} from './ports/sharing.ts';
export type {
  NewStreamEvent,
  StoredStreamEvent,
  StreamAppend,
  StreamExchange,
  StreamKeySearch,
  StreamNews,
  StreamRange,
  StreamRecord,
  StreamRefusal,
  StreamReminder,
  StreamSelection,
  StreamState,
  StreamStore,
  StreamWrite,
  StreamWriteResult,
} from './ports/stream-store.ts';
export type { Synchronous, SyncStores, SyncTransactions } from './ports/sync-transactions.ts';
export type {
  Claimed,
  Pinned,
  TransactionCallback,
  Transactions,
  TransactionUsage,
  TransactionWork,
} from './ports/transactions.ts';
export type { EngineEnv } from './runtime/async/time.ts';
export { EngineError, type EngineErrorCode, type EngineErrorReason } from './runtime/errors/engine-error.ts';
export type { ErrorDetails } from './runtime/errors/error-details.ts';
export type { FailedWork, Work, WorkContext, WorkItem, WorkKind, WorkOptions } from './runtime/handlers/work.ts';
export type { WhenUsedOptions } from './runtime/identity.ts';
export type { BackendOptions, CoordinatorOptions } from './runtime/options.ts';
export type { StopOptions } from './runtime/stop-signal.ts';
export type { OperationCall, OperationDetails, OperationKind } from './runtime/tracing/operation.ts';
export type { PointInTime } from './runtime/validation/times.ts';
export { type Codec, EncodedValue } from './runtime/values/codec.ts';
export type { StoredValue } from './runtime/values/stored.ts';
export type { Logger, Warning, WarningCode, WarningOptions } from './runtime/warnings.ts';

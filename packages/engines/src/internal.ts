/** The runtime of a coordinator, for the workspace packages that build on it. Not a subpath of `quorate`. */

export { allowPlainText, markAsTool } from './features/admin/plain-text.ts';
export { featureOfLease, isIntakeQueue, isInternalQueue } from './features/inspection/internal-names.ts';
export { timeOfList } from './features/inspection/options.ts';
export { cronResumption, type Resumption, scheduleResumption } from './features/inspection/resumption.ts';
export { listSagaIds, readSagaEnding, readSagas } from './features/inspection/sagas.ts';
export { Lock } from './features/lock/lock.ts';
export { unblockKey } from './features/outbox/dead-letters.ts';
export { type Check, Inspection, type Symptom, tally } from './features/problems/check.ts';
export { checksFor } from './features/problems/problems.ts';
export {
  deleteJobsAddedUntil,
  type JobChange,
  type ListedJob,
  type Seen,
  SeenJobs,
} from './features/queue/management/seen-jobs.ts';
export { actionIdOf, actionQueueOf } from './features/queue/producer/stored-actions.ts';
export { listRegistered, pingRegistry, type RegistryEntry } from './features/registry/listing.ts';
export { scheduleOfStarted } from './features/schedule/record.ts';
export { describeErrorGroup, errorGroupOf } from './features/stats/error-groups.ts';
export { writeStats } from './features/stats/samples.ts';
export type { StatsSample } from './features/stats/types.ts';
export { deleteSeenEvents } from './features/stream/storage/removal.ts';
export { type OperatorSignal, signalAsOperator } from './features/workflow/api/operator-signals.ts';
export { SeenRuns } from './features/workflow/api/seen-runs.ts';
export { isContract } from './features/workflow/definition/contract.ts';
export { JOB_STATES } from './features/workflow/storage/format/outcome.ts';
export {
  jobIdOf as jobIdOfRun,
  queueOf as queueOfWorkflow,
  signalQueueOf,
} from './features/workflow/storage/format/run.ts';
export { ServerDrain } from './integrations/http/server-drain.ts';
export { hostsOf, OpenError, parseBackendUrl, userOf, withoutSecrets } from './open/url.ts';
export { INTAKE_PREFIX } from './ports/queue-intake.ts';
export { UsedIdsError } from './ports/used-ids.ts';
export { orAborted } from './runtime/async/or-aborted.ts';
export { PendingSet } from './runtime/async/pending-set.ts';
export { readRecords } from './runtime/async/read-records.ts';
export { backoff, backoffSeconds, retry } from './runtime/async/retry.ts';
export { sleep, sleepUnlessAborted, withTimeout } from './runtime/async/time.ts';
export { IDLE_POLL_MS, type WaitLoop } from './runtime/async/wait-loop.ts';
export { attach } from './runtime/attach.ts';
export type { Context } from './runtime/context.ts';
export type { Running } from './runtime/declarations.ts';
export { checkDurable } from './runtime/durability.ts';
export { isOutage, isTransient } from './runtime/errors/classify.ts';
export { invalid, messageOf, shown } from './runtime/errors/engine-error.ts';
export {
  errorDetailsOf,
  errorFromDetails,
  formatErrorDetails,
  parseErrorDetails,
} from './runtime/errors/error-details.ts';
export { decideRetry } from './runtime/errors/retry-decision.ts';
export { fingerprintOf } from './runtime/fingerprint.ts';
export type { HandlerRun, Handlers, HandlerWrapper, Invoke } from './runtime/handlers/handlers.ts';
export { guardedListener } from './runtime/handlers/listeners.ts';
export { awaitOutcome, checkOutcome } from './runtime/handlers/outcome.ts';
export { Suspects } from './runtime/handlers/suspects.ts';
export type { StoredWork, WorkHooks } from './runtime/handlers/work-hooks.ts';
export { withTimeouts } from './runtime/intercept.ts';
export { processEnv } from './runtime/process/process-env.ts';
export {
  listProcesses,
  listsTasks,
  ProcessDirectory,
  type ProcessInfo,
  type ProcessTask,
} from './runtime/process-directory.ts';
export { randomId } from './runtime/random-id.ts';
export { Startup } from './runtime/startup.ts';
export { type StopOptions, stopOnAbort } from './runtime/stop-signal.ts';
export { Operation } from './runtime/tracing/operation.ts';
export {
  boundary,
  checkAbove,
  checkCalls,
  checked,
  checkFrom,
  checkFunction,
  checkKnown,
  checkName,
  clampDuration,
  knownOptions,
  type Names,
} from './runtime/validation/arguments.ts';
export { checkDelay, checkTimeOrMs } from './runtime/validation/times.ts';
export { CodecUse } from './runtime/values/codec-use.ts';
export { deserialise, envelopeIn, envelopeText, isEnvelope, serialise } from './runtime/values/format.ts';
export { BATCH_MAX_BYTES, byteLength } from './runtime/values/size.ts';
export { toJsonText } from './runtime/values/to-json.ts';
export { type Reading, readableError, readableText, type Values, WITHOUT_CODEC } from './runtime/values/values.ts';
export { Warnings, WarningThrottle } from './runtime/warnings.ts';

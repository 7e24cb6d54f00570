/** The signatures of the public methods of the coordinator. */

import type { Names } from '@quorate/patterns/base';
import { ANY, Defined, FILTER, rejects, throws } from '@quorate/patterns/base';
import type { CacheOptions } from '../features/cache/options.ts';
import { CRON_OPTIONS } from '../features/cron/option-names.ts';
import type { IdsOptions } from '../features/ids/ids.ts';
import type { ListOptions } from '../features/inspection/options.ts';
import type { QueuesOptions } from '../features/inspection/queues.ts';
import type { SagaListOptions } from '../features/inspection/sagas.ts';
import type { LockOptions } from '../features/lock/lock.ts';
import type { OnceOptions } from '../features/once/once.ts';
import type { QueueOptions } from '../features/queue/options.ts';
import type { RateLimiterOptions } from '../features/rate-limit/options.ts';
import type { ReadWriteLockOptions } from '../features/read-write-lock/read-write-lock.ts';
import type { InstancesOptions } from '../features/registry/instances.ts';
import type { RegisterOptions } from '../features/registry/registration.ts';
import type { SettingsOptions } from '../features/registry/settings.ts';
import type { SagaOptions } from '../features/saga/sagas.ts';
import type { SemaphoreOptions } from '../features/semaphore/semaphore.ts';
import type { StreamOptions } from '../features/stream/options.ts';
import type { WorkflowOptions } from '../features/workflow/definition/options.ts';
import { type Boundary, boundaryOf } from '../runtime/validation/arguments.ts';
import type { CloseOptions } from './close-options.ts';

const LOCK: Names<LockOptions> = { ttlMs: true, timeoutMs: true };
const FOLLOW: Names<SettingsOptions<unknown> & InstancesOptions<unknown>> = {
  onChange: true,
  pollMs: true,
  signal: true,
};
const LIST: Names<ListOptions> = { timeoutMs: true };
const COUNTS: Names<QueuesOptions> = { limit: true, timeoutMs: true };
export const CLOSE_OPTIONS: Names<CloseOptions> = { timeoutMs: true, requestsMs: true, jobsMs: true };
const READ_WRITE_LOCK: Names<ReadWriteLockOptions> = { ...LOCK, readersMax: true };
const SEMAPHORE: Names<SemaphoreOptions> = { ...LOCK, size: true };
const LIMIT: Names<RateLimiterOptions> = {
  perSecond: true,
  burst: true,
  max: true,
  windowMs: true,
  timeoutMs: true,
  onFailure: true,
};
const ONCE: Names<OnceOptions> = { body: true, tx: true, ttlMs: true, timeoutMs: true, keepMs: true };
const CACHE: Names<CacheOptions> = {
  freshMs: true,
  staleMs: true,
  staleIfErrorMs: true,
  loadMs: true,
  entriesMax: true,
  onError: true,
};
const IDS: Names<IdsOptions> = { processesMax: true, ttlMs: true, signal: true };
const REGISTER: Names<RegisterOptions> = { id: true, ttlMs: true, signal: true };
const QUEUE: Names<QueueOptions> = { schema: true, result: true, shards: true, timeoutMs: true };
const STREAM: Names<StreamOptions> = {
  partitions: true,
  keepMs: true,
  keepMaxMs: true,
  versioned: true,
  schema: true,
  timeoutMs: true,
};
const SAGAS: Names<SagaOptions> = {
  version: true,
  before: true,
  ttlMs: true,
  keepMs: true,
  warnAfterMs: true,
  autoRecover: true,
};
const OPEN_SAGAS: Names<SagaListOptions> = { timeoutMs: true, limit: true, search: FILTER };
const WORKFLOW: Names<WorkflowOptions> = {
  attemptsMax: true,
  retryDelayMs: true,
  runMaxMs: true,
  schema: true,
  signals: true,
  whenFailed: true,
  acceptsNewOrder: true,
  version: true,
  before: true,
  entriesMax: true,
  sizeMaxBytes: true,
  shards: true,
  outputMaxBytes: true,
  timeoutMs: true,
};

/** The matrix in tests/contract fails for a method that is missing here. */
export const COORDINATOR: Boundary = boundaryOf('', {
  prepare: rejects(),
  lock: throws(ANY, LOCK),
  locks: rejects(new Defined('prefix'), LIST),
  lostLocks: rejects(LIST),
  lockAll: throws(ANY, LOCK),
  readWriteLock: throws(ANY, READ_WRITE_LOCK),
  election: throws(ANY, LOCK),
  semaphore: throws(ANY, SEMAPHORE),
  limit: throws(ANY, LIMIT),
  cron: rejects(ANY, CRON_OPTIONS, ANY),
  cronJobs: rejects(LIST),
  once: rejects(ANY, ANY, ONCE),
  clearOnce: rejects(ANY),
  cache: throws(ANY, ANY, CACHE),
  settings: rejects(ANY, ANY, FOLLOW),
  ids: rejects(ANY, IDS),
  register: rejects(ANY, ANY, REGISTER),
  instances: rejects(ANY, FOLLOW),
  outbox: throws(ANY),
  outboxes: rejects(LIST),
  queue: throws(ANY, QUEUE),
  queues: rejects(COUNTS),
  stream: throws(ANY, STREAM),
  streams: rejects(LIST),
  kv: throws(),
  transaction: rejects(ANY),
  within: throws(ANY),
  sagas: throws(ANY, ANY, SAGAS),
  openSagas: rejects(new Defined('name', { isSkippable: true }), OPEN_SAGAS),
  workflow: throws(ANY, ANY, WORKFLOW),
  workflows: rejects(COUNTS),
  schedules: rejects(COUNTS),
  close: rejects(CLOSE_OPTIONS),
});

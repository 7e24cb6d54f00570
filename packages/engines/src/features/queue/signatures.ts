/** The signatures of the public methods of queues. */

import { ANY, FILTER, INTERNAL, rejects, throws } from '@quorate/patterns/base';
import { type ExposedClass, exposedClass } from '../../runtime/validation/arguments.ts';
import { inSteps } from '../../runtime/validation/in-steps.ts';
import { JOB_OPTIONS } from '../queue-jobs/job-options.ts';
import { SCHEDULES } from '../schedule/signatures.ts';
import { STATS_OPTIONS } from '../stats/stats.ts';
import { TRIGGER_OPTIONS } from './producer/triggers.ts';
import { Queue } from './queue.ts';

const BULK = { onProgress: true, signal: true } as const;
const DELAY = { delayMs: true, runAt: true } as const;
export const PAGE_OPTIONS = { limit: true, cursor: true, valueMaxBytes: true } as const;
export const RESULT_OPTIONS = { waitMaxMs: true, signal: true } as const;
const WORK = {
  concurrentMax: true,
  attemptsMax: true,
  retryDelayMs: true,
  runMaxMs: true,
  keyRateLimit: true,
  ttlMs: true,
  pollMs: true,
  keepMs: true,
  keepDeadMs: true,
  keepMax: true,
  keepDeadMax: true,
  queueConcurrentMax: true,
  queueRateLimit: true,
  onCompleted: true,
  onDeadLetter: true,
  whenPoisoned: true,
  signal: true,
} as const;

export const QUEUE: ExposedClass = exposedClass<Queue>(
  Queue,
  'queue',
  {
    add: rejects(ANY, { ...JOB_OPTIONS.add, tx: true }),
    addMany: rejects(ANY, { tx: true }),
    work: throws(ANY, WORK),
    workBatches: throws(ANY, { ...WORK, sizeMax: true }),
    on: throws(ANY, ANY, TRIGGER_OPTIONS),
    get: rejects(ANY),
    result: rejects(ANY, RESULT_OPTIONS),
    cancel: rejects(ANY),
    cancelAll: inSteps(rejects({ ...BULK, state: FILTER, key: FILTER })),
    update: rejects(ANY, { ...DELAY, priority: true }),
    runNow: rejects(ANY),
    delete: inSteps(rejects(ANY)),
    deleteAll: inSteps(rejects({ ...BULK, waitMaxMs: true })),
    redrive: rejects(ANY),
    redriveAll: inSteps(rejects({ ...BULK, key: FILTER, dedupeKey: FILTER, errorGroup: FILTER })),
    purge: inSteps(rejects(ANY, BULK)),
    workers: rejects(),
    stats: rejects(STATS_OPTIONS),
    pause: rejects(),
    resume: rejects(),
    counts: rejects({ limit: true, errorGroup: FILTER }),
    list: rejects(ANY, {
      ...PAGE_OPTIONS,
      finishedSince: true,
      finishedUntil: true,
      key: FILTER,
      dedupeKey: FILTER,
      errorGroup: FILTER,
      reverse: true,
    }),
    addWithin: INTERNAL,
    addJobs: INTERNAL,
    addJobsWithin: INTERNAL,
    workOn: INTERNAL,
    keyHolders: INTERNAL,
  },
  SCHEDULES,
);

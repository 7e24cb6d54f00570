/** The signatures of the methods of the job that a handler receives. */
import { ANY, rejects, throws } from '@quorate/patterns/base';
import { type Boundary, boundary } from '../../runtime/validation/arguments.ts';
import type { QueueBatchJob, QueueJob } from './job.ts';

const DELAY = { delayMs: true, runAt: true } as const;

export const JOB: Boundary = boundary<QueueJob<unknown, unknown, unknown>>('job', {
  progress: throws(ANY),
  log: throws(ANY),
  postpone: throws(DELAY),
  transaction: rejects(ANY),
  complete: rejects(ANY, ANY),
});

/** The argument checks for the methods that `QueueBatchJob` adds to `QueueJob` or overrides. */
export const BATCH_JOB: Boundary = boundary<
  Omit<QueueBatchJob<unknown, unknown, unknown>, 'progress' | 'log' | 'complete'>
>('job', {
  succeed: throws(ANY),
  fail: throws(ANY),
  postpone: throws(DELAY),
  transaction: rejects(ANY),
});

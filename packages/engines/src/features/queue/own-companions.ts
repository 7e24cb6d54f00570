/** What the worker of a plain queue serves beside its jobs. */

import type { AddedIds, NewQueueJob } from '../../ports/queue-store.ts';
import type { Context } from '../../runtime/context.ts';
import { scheduleCompanion } from '../schedule/timers.ts';
import type { Companion } from './companions.ts';
import { intakeCompanion } from './intake.ts';
import { newJob, VALUE_MAX_BYTES } from './new-jobs.ts';
import type { QueueJobOptions } from './options.ts';

interface Owner {
  readonly name: string;
  addJobs(jobs: readonly NewQueueJob[]): Promise<AddedIds>;
}

export function companionsOf(context: Context<unknown>, queue: Owner): Companion[] {
  const { env, values } = context;
  const { name } = queue;
  /** A repeat must not bring back a job that has been cancelled meanwhile. */
  const addOnce = (data: string, options: QueueJobOptions): Promise<AddedIds> =>
    queue.addJobs([{ ...newJob(env, data, options, name), replacesCancelled: false }]);
  const hasIntake = context.backend.queues?.hasIntake === true;
  return [
    ...(hasIntake ? [intakeCompanion(context, name, (job) => queue.addJobs([job]))] : []),
    scheduleCompanion(context, {
      queue: name,
      subject: `queue ${name}`,
      unfinished: ['waiting', 'delayed', 'running'],
      start: (id, input, options) =>
        addOnce(input ?? values.encode('input', null, VALUE_MAX_BYTES), { ...options, id }),
    }),
  ];
}

/**
 * The companion queues that the worker of an application's queue serves: its intake and the timers of its schedules.
 */

import type { AddedIds, NewQueueJob } from '../../../ports/queue-store.ts';
import type { Context } from '../../../runtime/context.ts';
import type { Companion } from '../../queue-jobs/companion-queues.ts';
import { newJob, VALUE_MAX_BYTES } from '../../queue-jobs/new-jobs.ts';
import type { SchemaOutputs } from '../../queue-jobs/schema-output.ts';
import { type ScheduleTarget, scheduleCompanion } from '../../schedule/timers.ts';
import type { Intake } from '../producer/intake.ts';

interface Owner {
  readonly name: string;
  readonly schemaOutputs: SchemaOutputs | undefined;
  addJobs(jobs: readonly NewQueueJob[]): Promise<AddedIds>;
}

export function scheduleTargetOf({ env, values, hooks }: Context<unknown>, queue: Owner): ScheduleTarget {
  return {
    queue: queue.name,
    name: queue.name,
    subject: `queue ${queue.name}`,
    unfinished: ['waiting', 'delayed', 'running'],
    failureOf: ({ error }) => values.inspectText(error),
    async start(id, input = values.encode('input', null, VALUE_MAX_BYTES), options) {
      // Each job gets its own generated defaults.
      const data = (await queue.schemaOutputs?.settleIfValid(input)) ?? input;
      const job = newJob(env, data, { ...options, id }, queue.name, hooks.callerOf(options));
      // If a schedule's timer is retried, it can add the same job a second time. If the job has been cancelled in
      // between, it must stay cancelled, so `replacesCancelled` is false.
      return queue.addJobs([{ ...job, replacesCancelled: false }]);
    },
  };
}

export const companionsOf = (context: Context<unknown>, queue: Owner, intake: Intake | undefined): Companion[] => [
  ...(intake === undefined ? [] : [intake.companion]),
  scheduleCompanion(context, scheduleTargetOf(context, queue)),
];

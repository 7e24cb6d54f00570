/** The companion queues that a workflow's worker also serves: the timers of deadlines and of schedules. */

import type { OnBehalf } from '../../../runtime/handlers/caller.ts';
import type { Reading } from '../../../runtime/values/values.ts';
import type { Companion } from '../../queue-jobs/companion-queues.ts';
import { type ScheduleTarget, scheduleCompanion } from '../../schedule/timers.ts';
import type { WorkflowStartOptions } from '../definition/options.ts';
import { summaryOf } from '../queries/run-info.ts';
import type { Requested } from '../storage/format/run.ts';
import type { RunStore } from '../storage/run-store.ts';
import { deadlineCompanion } from './deadline-timers.ts';

/** Starts a run that a schedule or a call of a SQL function has requested. */
export type StartRun = (
  id: string,
  input: unknown,
  options: WorkflowStartOptions & OnBehalf & Requested,
) => Promise<void>;

export const scheduleTargetOf = (store: RunStore, start: StartRun, reading: Reading): ScheduleTarget => ({
  queue: store.queue,
  name: store.workflow,
  subject: `workflow ${store.workflow}`,
  unfinished: ['waiting', 'delayed', 'running', 'dead'],
  failureOf: (job) => summaryOf(store.context.values, store.workflow, job).error,
  // The schedule's input may have changed since an earlier attempt started this run. `whenUsed: 'ignore'` prevents a
  // `mismatch` error in that case.
  start: (id, input, options) => start(id, store.context.values[reading](input), { ...options, whenUsed: 'ignore' }),
});

export const companionsOf = (store: RunStore, start: StartRun): Companion[] => [
  deadlineCompanion(store),
  scheduleCompanion(store.context, scheduleTargetOf(store, start, 'decode')),
];

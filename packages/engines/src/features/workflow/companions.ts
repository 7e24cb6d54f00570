/** What the worker of a workflow serves beside its runs. */
import type { Companion } from '../queue/companions.ts';
import { scheduleCompanion } from '../schedule/timers.ts';
import { deadlineCompanion } from './deadline-timers.ts';
import type { WorkflowStartOptions } from './options.ts';
import type { RunStore } from './storage/run-store.ts';

/** Starts a run on behalf of a schedule or of SQL. */
export type StartRun = (id: string, input: unknown, options: WorkflowStartOptions) => Promise<void>;

export function companionsOf(store: RunStore, start: StartRun): Companion[] {
  const { context } = store;
  return [
    deadlineCompanion(store),
    scheduleCompanion(context, {
      queue: store.queue,
      subject: `workflow ${store.workflow}`,
      unfinished: ['waiting', 'delayed', 'running', 'dead'],
      // An earlier attempt may have started this time, before the schedule's input was changed.
      start: (id, input, options) => start(id, context.values.decode(input), { ...options, whenUsed: 'ignore' }),
    }),
  ];
}

/** What the worker of a workflow serves beside its runs. */
import type { Context } from '../../runtime/context.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { Companion } from '../queue/companions.ts';
import { scheduleCompanion } from '../schedule/timers.ts';
import type { WorkflowStartOptions } from './options.ts';
import { queueOf } from './storage/format.ts';

interface Owner {
  readonly name: string;
  start(id: string, input: never, options: WorkflowStartOptions): Promise<unknown>;
}

export function companionsOf(context: Context<unknown>, workflow: Owner): Companion[] {
  const { name } = workflow;
  return [
    scheduleCompanion(context, {
      queue: queueOf(name),
      subject: `workflow ${name}`,
      unfinished: ['waiting', 'delayed', 'running', 'dead'],
      start: (id, input, options) =>
        workflow.start(id, context.values.decode(input) as never, options).catch((error: unknown) => {
          // An earlier attempt has started this time, before the schedule's input was changed.
          if (!(error instanceof EngineError && error.code === 'mismatch')) throw error;
        }),
    }),
  ];
}

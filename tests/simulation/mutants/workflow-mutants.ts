/** Deliberate bugs in workflows, and the way of running the generated programs that must detect each. */
import type { Mutation } from '@quorate/scenarios/mutants';

export interface WorkflowMutant extends Mutation {
  readonly way: string;
}

export const workflowMutants: readonly WorkflowMutant[] = [
  {
    name: 'a receive that has lost a race takes a signal',
    file: 'engines/src/features/workflow/execution/promises/promise-link.ts',
    find: 'if (!this.#isSettled) this.#origin?.setAwaited?.(!wasAwaited);',
    replace: '',
    way: 'uninterrupted',
  },
  {
    name: 'a cancellation does not stay in force',
    file: 'patterns/src/workflow/replay.ts',
    find: '(isOver || isCancelled === true)',
    replace: 'isCancelled === true',
    way: 'uninterrupted',
  },
  {
    name: 'a timer overtakes an earlier signal while no worker is free',
    file: 'patterns/src/workflow/agenda.ts',
    find: 'isDue && (event === undefined || timer.atMs < event.atMs)',
    replace: 'isDue',
    way: 'interrupted',
  },
  {
    name: 'the store accepts a gap in a journal',
    file: 'engines/src/backends/queue-model/journals.ts',
    find: 'job.cancelling || position > length',
    replace: 'job.cancelling',
    way: 'failover',
  },
];

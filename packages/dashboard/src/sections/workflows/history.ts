import type { WorkflowRunInfo, WorkflowRunPage, WorkflowRunState, WorkflowRuns } from '@quorate/engines';
import { definedOnly } from '@quorate/patterns/base';
import type { History, Params, Table } from '../../views.ts';
import { type HistorySource, historyBlock, periodIn } from '../history/block.ts';
import { findWithError } from '../history/error-search.ts';
import { link } from '../values.ts';

/** The errors of steps are only in a run's journal, which costs a request for each run. */
const BATCH_RUNS = 10;
const SEARCHED_STATES: readonly WorkflowRunState[] = [
  'failed',
  'stuck',
  'waiting',
  'running',
  'queued',
  'completed',
  'cancelled',
  'terminated',
];

/** The history of the runs, or of the steps that the parameter `step` names. */
export function workflowHistory(workflow: WorkflowRuns, nowMs: number, params: Params): Promise<History> {
  const here = { workflow: workflow.name };
  const { step } = params;
  const common = {
    read: (options) => workflow.stats(definedOnly({ ...options, step })),
    itemsWith: ({ id }) => ({ ...here, error: id }),
    item: (run) => ({ ...here, run }),
  } satisfies Partial<HistorySource>;
  const source: HistorySource =
    step === undefined
      ? {
          ...common,
          items: 'runs',
          added: 'Started',
          backlog: 'runs that wait for a worker',
          wait: 'from due to started',
          run: 'from start to end',
          parts: { noun: 'Step', to: (name) => ({ ...here, step: name }) },
        }
      : {
          ...common,
          title: `History of the step ${step}`,
          back: link('All steps', { ...here, ...periodIn(params) }),
          items: 'steps',
          run: 'of one attempt',
        };
  return historyBlock(source, nowMs, params);
}

/** Finds the runs that have had the group of errors in the parameter `error`, themselves or in a step. */
export async function runsWithError(
  workflow: WorkflowRuns,
  params: Params,
): Promise<WorkflowRunPage & Pick<Table, 'note'>> {
  const { items, ...footer } = await findWithError<WorkflowRunState, WorkflowRunInfo>(
    {
      noun: 'run',
      states: SEARCHED_STATES,
      async read(state, cursor) {
        const { runs, next } = await workflow.find({ state, cursor, limit: BATCH_RUNS, valueMaxBytes: 0 });
        const found: WorkflowRunInfo[] = [];
        // One at a time, because the pool is the application's.
        for (const { id } of runs) {
          const run = await workflow.get(id);
          if (run !== undefined) found.push(run);
        }
        return { items: found, next };
      },
      errorsOf: ({ errorDetails, steps }) => [
        ...(errorDetails === undefined ? [] : [errorDetails]),
        ...steps.flatMap(({ failures }) => failures.map(({ error }) => error)),
      ],
    },
    params,
  );
  return { runs: items, ...footer };
}

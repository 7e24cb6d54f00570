import type { WorkflowRuns } from '@quorate/engines';
import { definedOnly } from '@quorate/patterns/base';
import type { History, Params } from '../../views.ts';
import { type HistorySource, historyBlock, periodIn } from '../history/block.ts';
import { link } from '../values.ts';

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

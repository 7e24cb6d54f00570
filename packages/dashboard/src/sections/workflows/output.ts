/** What the steps of a run have passed to `emit()`. */
import type { WorkflowRuns } from '@quorate/engines';
import { toJsonText } from '@quorate/engines/internal';
import type { Block, Params } from '../../views.ts';
import { pageBy } from '../paging.ts';
import { count } from '../values.ts';

const TAIL_LENGTH = 2000;

interface StepOutput {
  readonly key: string;
  readonly step: string;
  readonly attempt: number;
  readonly texts: string[];
}

/** Returns the latest attempt of each step, with the step that has emitted last at the end. */
async function readOutput(workflow: WorkflowRuns, id: string): Promise<StepOutput[]> {
  const steps = new Map<string, StepOutput>();
  try {
    for await (const { key, step, attempt, value, isReset } of workflow.output(id, { follow: false })) {
      const known = steps.get(key);
      const output = known?.attempt === attempt ? known : { key, step, attempt, texts: [] };
      output.texts.push(typeof value === 'string' ? value : `${toJsonText(value)}\n`);
      steps.delete(key);
      if (!isReset) steps.set(key, output);
    }
  } catch (error) {
    // The oldest output, or the whole run, may be deleted during the read.
    if (!['trimmed', 'not-found'].includes(Object(error).reason)) throw error;
  }
  return [...steps.values()];
}

export async function outputBlocks(workflow: WorkflowRuns, id: string, params: Params): Promise<Block[]> {
  const steps = (await readOutput(workflow, id)).reverse();
  if (steps.length === 0) return [];
  const latest = steps[0]!.texts.join('');
  const text = latest.length > TAIL_LENGTH ? `…${latest.slice(-TAIL_LENGTH)}` : latest;
  const tail: Block = { kind: 'text', title: `Output of ${steps[0]!.step}`, text };
  if (steps.length === 1 && latest.length <= TAIL_LENGTH) return [tail];
  const { items, footer } = pageBy('output', steps, params);
  return [
    tail,
    {
      kind: 'table',
      title: 'All output, latest first',
      columns: ['Step', 'Attempt', 'Chunks', 'Output'],
      rows: items.map(({ key, step, attempt, texts }) => ({
        id: key,
        cells: [step, count(attempt), count(texts.length), { kind: 'code', text: texts.join('') }],
      })),
      empty: { title: 'No output' },
      ...footer,
    },
  ];
}

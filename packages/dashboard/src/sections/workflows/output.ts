/** What the steps of a run have passed to `emit()`. */
import type { WorkflowRuns } from '@quorate/engines';
import { toJsonText } from '@quorate/engines/internal';
import type { Block, Link, Output, Params } from '../../views.ts';
import { pageBy, pageNumber } from '../paging.ts';
import { count, link } from '../values.ts';

/** A step may emit megabytes, so its output is shown in parts of this many characters. */
const PART_LENGTH = 50_000;
const PREVIEW_LENGTH = 200;
const STEP_ROWS = 5;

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

/** Shows the step that the parameter `step` selects, or else the one that has emitted last, and lists the others. */
export async function outputBlocks(workflow: WorkflowRuns, id: string, params: Params): Promise<Block[]> {
  const steps = (await readOutput(workflow, id)).reverse();
  if (steps.length === 0) return [];
  const selected = steps.find(({ key }) => key === params['step']);
  const here = { workflow: workflow.name, run: id, ...(params['chunks'] === 'joined' && { chunks: 'joined' }) };
  const shown = outputOf(selected ?? steps[0]!, selected !== undefined, here, params);
  if (steps.length === 1) return [shown];
  const { items, footer } = pageBy('output', steps, params, STEP_ROWS);
  return [
    shown,
    {
      kind: 'table',
      title: 'Steps with output, latest first',
      columns: ['Step', 'Attempt', 'Chunks', 'Begins with'],
      rows: items.map(({ key, step, attempt, texts }) => ({
        id: key,
        cells: [
          link(step, { ...here, step: key, ...(params['output'] && { output: params['output'] }) }),
          count(attempt),
          count(texts.length),
          { kind: 'code', text: texts.slice(0, PREVIEW_LENGTH).join(' ').slice(0, PREVIEW_LENGTH) },
        ],
      })),
      empty: { title: 'No output' },
      ...footer,
    },
  ];
}

function outputOf({ key, step, texts }: StepOutput, isSelected: boolean, here: Params, params: Params): Output {
  // Only the application knows whether its chunks are lines or the tokens of one text.
  const { chunks, ...inLines } = here;
  const text = texts.map((each) => (chunks === 'joined' || each.endsWith('\n') ? each : `${each}\n`)).join('');
  const parts = Math.max(1, Math.ceil(text.length / PART_LENGTH));
  const part = isSelected && 'part' in params ? Math.min(pageNumber(params, 'part'), parts) : undefined;
  // The last part may have only just begun, so the end is shown together with the part before it.
  const [first, last] = part === undefined ? [Math.max(1, parts - 1), parts] : [part, part];
  const linkTo = (label: string, target: number): Link => link(label, { ...here, step: key, part: String(target) });
  const selection = isSelected ? { step: key } : {};
  const links = [
    first > 1 && linkTo('Beginning', 1),
    first > 2 && linkTo('Earlier', first - 1),
    last < parts && linkTo('Later', last + 1),
    isSelected && link('Latest output', here),
    texts.length > 1 &&
      (chunks === 'joined'
        ? link('One chunk per line', { ...inLines, ...selection })
        : link('Join the chunks', { ...here, ...selection, chunks: 'joined' })),
  ];
  return {
    kind: 'output',
    title: `Output of ${step}${part === undefined || parts === 1 ? '' : `, part ${part} of ${parts}`}`,
    text: text.slice(boundary(text, (first - 1) * PART_LENGTH), boundary(text, last * PART_LENGTH)),
    follows: part === undefined,
    links: links.filter((each) => each !== false),
  };
}

/** Moves an offset out of the middle of a surrogate pair. */
const boundary = (text: string, offset: number): number =>
  (text.codePointAt(offset - 1) ?? 0) > 0xffff ? offset + 1 : offset;

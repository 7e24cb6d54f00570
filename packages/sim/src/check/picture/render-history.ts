import type { CheckResult } from '../check-history.ts';
import type { Annotation } from '../formats/read-history.ts';
import type { Model } from '../model.ts';
import type { Operation, Verdict } from '../operation.ts';
import type { PartResult } from '../part-run.ts';
import { escapeHtml } from './escape-html.ts';
import { type Layout, layOut } from './layout.ts';
import { page } from './page.ts';
import { type Replay, replay } from './replay.ts';
import { drawPart } from './svg.ts';

/** Maximum number of parts drawn. The rest are only listed. */
const PARTS_MAX = 8;
/** Number of steps before the error that the explanation lists. */
const EXPLAINED_MAX = 12;
const URGENCY: Readonly<Record<Verdict, number>> = { illegal: 0, unknown: 1, linearizable: 2 };

export interface Picture<Input, Output, State> {
  readonly title: string;
  readonly history: readonly Operation<Input, Output>[];
  readonly model: Model<Input, Output, State>;
  readonly result: CheckResult;
  /** Events shown above the clients, such as faults. */
  readonly annotations?: readonly Annotation[];
  /** Formats `call` and `return` times. Default: the plain number. */
  readonly describeTime?: (time: number) => string;
}

/**
 * Renders a checked history as a self-contained HTML page, illegal parts first. Each part shows its operations as boxes
 * with one row per client, the longest valid order as a line, and the operation that the model rejected in red.
 */
export function renderHistory<Input, Output, State>(picture: Picture<Input, Output, State>): string {
  const { title, history, model, result } = picture;
  const summary = `${result.verdict} as ${model.name}: ${history.length} operations in ${count(result.parts.length, 'part')}, ${count(result.steps, 'step')}.`;
  const jump = result.verdict === 'illegal' ? ' <a class="jump" href="#first-error">Jump to the first error</a>' : '';
  const header = `<header><h1>${escapeHtml(title)}</h1><p><strong class="${result.verdict}">${escapeHtml(summary)}</strong>${jump}</p></header>`;
  return page(title, `${header}\n${drawHistory(picture)}`);
}

/**
 * Renders the body of `renderHistory` for embedding. Include `HISTORY_STYLE`, and call `attendHistory` after inserting
 * it.
 */
export function drawHistory<Input, Output, State>(picture: Omit<Picture<Input, Output, State>, 'title'>): string {
  const parts = [...picture.result.parts].sort((a, b) => URGENCY[a.verdict] - URGENCY[b.verdict]);
  const others = parts.slice(PARTS_MAX);
  const rest =
    others.length === 0
      ? ''
      : `<footer>Not drawn: ${others.map((part) => `${escapeHtml(part.name)} (${part.verdict})`).join(', ')}.</footer>`;
  return [...parts.slice(0, PARTS_MAX).map((part) => section(picture, part)), rest, DETAILS].join('\n');
}

const DETAILS =
  '<div id="details" role="status">Hover over an operation for details, click to pin it, or press e for the first error.</div>';

function section<Input, Output, State>(
  picture: Omit<Picture<Input, Output, State>, 'title'>,
  part: PartResult,
): string {
  const { history, model, annotations = [], describeTime = String } = picture;
  const layout = layOut(history, part);
  const refused = part.verdict === 'illegal' ? part.refused : undefined;
  const replayed = replay(history, model, part);
  const label = (index: number): string => {
    const { input, output } = history[index] as Operation<Input, Output>;
    return model.describeOperation(input, output);
  };
  const byOperation = new Map(replayed.steps.map((step, place) => [step.operation, { ...step, place }]));
  const details = (index: number): string => {
    const { client, call, return: end } = history[index] as Operation<Input, Output>;
    const step = byOperation.get(index);
    const answered = end === Infinity ? 'no response' : `returned at ${describeTime(end)}`;
    const place =
      step === undefined
        ? index === refused
          ? `rejected: the state is ${replayed.last}`
          : 'not in the order'
        : `number ${step.place + 1} in the order: ${step.before} becomes ${step.after}`;
    return `${label(index)}\nclient ${client}, called at ${describeTime(call)}, ${answered}\n${place}`;
  };
  const drawing = { layout, annotations, refused, label, details };
  return [
    `<section><h2>${escapeHtml(part.name)}: <span class="${part.verdict}">${part.verdict}</span></h2>`,
    omission(layout),
    `<div class="scroll">${drawPart(drawing)}</div>`,
    part.refused === undefined ? '' : explanation(part, replayed, label),
    '</section>',
  ].join('\n');
}

/** Explains the error in text: the end of the longest valid order, and the operations that could have come next. */
function explanation(part: PartResult, replayed: Replay, label: (index: number) => string): string {
  const shown = replayed.steps.slice(-EXPLAINED_MAX);
  const first = replayed.steps.length - shown.length;
  const steps = shown.map(
    (step) =>
      `<li><code>${escapeHtml(label(step.operation))}</code>, then the state is <code>${escapeHtml(step.after)}</code></li>`,
  );
  const next = replayed.alternatives.map(
    ({ operation, isAccepted }) =>
      `<li><code>${escapeHtml(label(operation))}</code>: ${isAccepted ? 'valid, but a dead end' : 'rejected'}</li>`,
  );
  const so = part.verdict === 'illegal' ? 'No order explains all responses.' : 'The search did not finish.';
  return (
    `<p>${so} The longest valid order has ${replayed.steps.length} of ${part.operations.length} operations and ends with:</p>` +
    `<ol start="${first + 1}">${steps.join('')}</ol><p>One of these must come next, in the state <code>${escapeHtml(replayed.last)}</code>:</p>` +
    `<ul>${next.join('')}</ul>`
  );
}

const count = (number: number, noun: string): string => `${number} ${noun}${number === 1 ? '' : 's'}`;

const omission = ({ omitted }: Layout): string =>
  omitted.before + omitted.after === 0
    ? ''
    : `<p>Not drawn: ${omitted.before} operations before and ${omitted.after} after these.</p>`;

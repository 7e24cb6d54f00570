/** The calls of a run, drawn to scale. */
import type { WorkflowRunInfo, WorkflowStepInfo } from '@quorate/engines';
import type { Badge, Params, Row, Table, Tone, Value } from '../../views.ts';
import { matches, pageBy } from '../paging.ts';
import { eventLink, keyLink } from '../streams/selection.ts';
import { badge, duration, errorExcerpt, group, jsonExcerpt, link, time } from '../values.ts';

const ROWS = 50;

const STEP_STATES: Readonly<Record<WorkflowStepInfo['state'], Badge>> = {
  running: badge('Running', 'neutral'),
  waiting: badge('Waiting', 'neutral'),
  retrying: badge('Retrying', 'warning'),
  done: badge('Done', 'good'),
  'timed-out': badge('Timed out', 'warning'),
  failed: badge('Failed', 'bad'),
  abandoned: badge('Abandoned', 'neutral'),
};

export const isOpen = ({ state }: WorkflowStepInfo): boolean =>
  state === 'running' || state === 'waiting' || state === 'retrying';

type Span = (from: Date, toMs: number, tone: Tone) => Value;

/** @param nowMs The time on the backend's clock, up to which open calls are drawn. */
export function timeline(run: WorkflowRunInfo, nowMs: number, params: Params): Table {
  const { steps, isTruncated, finishedAt } = run;
  const endOf = (step: WorkflowStepInfo): number =>
    Math.max(Number(step.startedAt), Number(step.finishedAt ?? finishedAt ?? nowMs));
  const startMs = steps.reduce((min, { startedAt }) => Math.min(min, Number(startedAt)), Number.POSITIVE_INFINITY);
  const totalMs = steps.reduce((max, step) => Math.max(max, endOf(step) - startMs), 1);
  const fraction = (atMs: number): number => Math.min(1, Math.max(0, (atMs - startMs) / totalMs));
  const span: Span = (from, toMs, tone) => ({ kind: 'span', from: fraction(Number(from)), to: fraction(toMs), tone });
  const calls = steps.map((step, position) =>
    matches(params, [step.name, step.state, step.type]) ? rowsOf(step, position, endOf(step), span) : [],
  );
  // The first page must show where the run is now.
  const isReversed = calls.flat().length > ROWS;
  const rows = (isReversed ? calls.reverse() : calls).flat();
  const { items, footer } = pageBy('page', rows, params, ROWS);
  return {
    kind: 'table',
    title: `${isTruncated ? 'The beginning of the timeline' : 'Timeline'}${isReversed ? ', latest first' : ''}`,
    search: 'Search by name, type or state',
    columns: ['Name', 'Type', 'State', 'When', 'Duration', 'Started', 'Result or error'],
    rows: items,
    empty: { title: 'Nothing has been recorded yet' },
    ...footer,
  };
}

/** One row for the call, followed by one for each of its failed attempts. */
function rowsOf(step: WorkflowStepInfo, position: number, endMs: number, span: Span): Row[] {
  const { type, name, child, event, state, failures, startedAt, dueAt, isSuperseded } = step;
  const shown = isSuperseded ? badge('Superseded', 'neutral') : STEP_STATES[state];
  const outcome = state === 'failed' ? errorExcerpt(failures.at(-1)?.error.message) : jsonExcerpt(step.result);
  const isIdle = type === 'sleep' || type === 'receive' || type === 'waitFor';
  const received =
    event?.position === undefined ? [] : [eventLink(event.stream, event.position, `event ${event.position}`)];
  const cells = [
    child === undefined ? name : link(name, { workflow: child.workflow, run: child.id }),
    event === undefined ? type : group(type, keyLink(event.stream, event.key), ...received),
    shown,
    span(startedAt, endMs, isIdle && state === 'done' ? 'neutral' : shown.tone),
    duration(endMs - Number(startedAt)),
    time(startedAt),
    outcome ?? (dueAt === undefined ? null : group('due', time(dueAt))),
  ];
  const attempts = failures.map(
    ({ at, error }, index): Row => ({
      id: `${position}/${index}`,
      depth: 1,
      cells: [
        `attempt ${index + 1}`,
        null,
        STEP_STATES.failed,
        span(at, Number(at), 'bad'),
        null,
        time(at),
        errorExcerpt(error.message),
      ],
    }),
  );
  return [{ id: String(position), cells }, ...attempts.slice(0, state === 'failed' ? -1 : undefined)];
}

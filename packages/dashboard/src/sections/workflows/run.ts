/** The view of one run, with its timeline. */
import type {
  WorkflowRunInfo,
  WorkflowRunState,
  WorkflowRunSummary,
  WorkflowRuns,
  WorkflowStepInfo,
} from '@quorate/engines';
import type { Action, Badge, Block, Params, Row, Table, View } from '../../views.ts';
import { pageOf } from '../paging.ts';
import { badge, elapsed, errorBlock, errorExcerpt, jsonBlock, jsonExcerpt, link, time } from '../values.ts';

export const TITLE = 'Workflows';
/** The waits, the signals, and the failed attempts of each step that are shown. */
const SHOWN_MAX = 20;

export const STATES: Readonly<Record<WorkflowRunState, Badge>> = {
  queued: badge('Queued', 'neutral'),
  running: badge('Running', 'neutral'),
  waiting: badge('Waiting', 'neutral'),
  stuck: badge('Stuck', 'bad'),
  completed: badge('Completed', 'good'),
  failed: badge('Failed', 'bad'),
  cancelled: badge('Cancelled', 'warning'),
  terminated: badge('Terminated', 'warning'),
};

const STEP_STATES: Readonly<Record<WorkflowStepInfo['state'], Badge>> = {
  running: badge('Running', 'neutral'),
  waiting: badge('Waiting', 'neutral'),
  retrying: badge('Retrying', 'warning'),
  done: badge('Done', 'good'),
  'timed-out': badge('Timed out', 'warning'),
  failed: badge('Failed', 'bad'),
  abandoned: badge('Abandoned', 'neutral'),
};

const isOpen = ({ state }: WorkflowStepInfo): boolean =>
  state === 'running' || state === 'waiting' || state === 'retrying';

export async function runView(workflow: WorkflowRuns, id: string, params: Params): Promise<View> {
  const { name } = workflow;
  const heading = { title: `${name}: ${id}`, trail: [link(TITLE, {}), link(name, { workflow: name })] };
  const run = await workflow.get(id);
  if (run === undefined) {
    const text = 'This run does not exist. Finished runs are deleted after their retention period.';
    return { ...heading, blocks: [{ kind: 'notice', tone: 'neutral', text }] };
  }
  const { parent, steps } = run;
  const open = steps.filter(isOpen);
  const facts = [
    [
      'At',
      open.length === 0
        ? null
        : `${open[0]!.type} ${open[0]!.name}${open.length > 1 ? ` and ${open.length - 1} more` : ''}`,
    ],
    ['Started', time(run.startedAt)],
    ['Finished', time(run.finishedAt)],
    ['Version', String(run.version)],
    ['Key', run.key ?? null],
    [
      'Parent',
      parent === undefined
        ? null
        : link(`${parent.workflow}: ${parent.id}`, { workflow: parent.workflow, run: parent.id }),
    ],
  ] as const;
  const isCancelling = run.cancelledAt !== undefined && runActions(name, run).length > 0;
  const lastFailure =
    run.errorDetails === undefined ? open.findLast(({ failures }) => failures.length > 0)?.failures.at(-1) : undefined;
  return {
    ...heading,
    badges: [STATES[run.state], ...(isCancelling ? [badge('Cancellation requested', 'warning')] : [])],
    actions: runActions(name, run, open.find(({ type }) => type === 'receive')?.name),
    blocks: [
      { kind: 'facts', facts },
      ...errorBlock('Error', run.error, run.errorDetails),
      ...errorBlock('Last failed attempt', lastFailure?.error.message, lastFailure?.error),
      timeline(run, params),
      ...signals(run),
      ...jsonBlock('Input', run.input),
      ...jsonBlock('Result', run.result),
    ],
  };
}

function timeline({ steps, isTruncated }: WorkflowRunInfo, params: Params): Table {
  const { items, footer } = pageOf([...steps.entries()], params, ([, { name, state, type }]) => [name, state, type]);
  return {
    kind: 'table',
    title: isTruncated ? 'The beginning of the timeline' : 'Timeline',
    search: 'Search by name, type or state',
    columns: ['Time', 'Type', 'Name', 'State', 'Duration', 'Due', 'Result or error'],
    rows: items.flatMap(([position, step]) => rowsOf(step, position)),
    empty: { title: 'Nothing has been recorded yet' },
    ...footer,
  };
}

/** One row for the call, followed by one for each of its failed attempts. */
function rowsOf(step: WorkflowStepInfo, position: number): Row[] {
  const { type, name, child, state, failures, startedAt } = step;
  const title = child === undefined ? name : link(name, { workflow: child.workflow, run: child.id });
  const outcome = state === 'failed' ? errorExcerpt(failures.at(-1)?.error.message) : jsonExcerpt(step.result);
  const cells = [
    time(startedAt),
    type,
    title,
    STEP_STATES[state],
    elapsed(startedAt, step.finishedAt),
    time(step.dueAt),
    outcome,
  ];
  const attempts = failures.map(
    ({ at, error }, index): Row => ({
      id: `${position}/${index}`,
      cells: [time(at), `attempt ${index + 1}`, name, STEP_STATES.failed, null, null, errorExcerpt(error.message)],
    }),
  );
  return [{ id: String(position), cells }, ...attempts.slice(0, state === 'failed' ? -1 : undefined).slice(-SHOWN_MAX)];
}

function signals({ signals }: WorkflowRunInfo): Block[] {
  if (signals.length === 0) return [];
  const rows = signals.slice(0, SHOWN_MAX).map(({ sentAt, name, value }, position) => ({
    id: String(position),
    cells: [time(sentAt), name, jsonExcerpt(value)],
  }));
  const note = signals.length > SHOWN_MAX ? `The first ${SHOWN_MAX} of ${signals.length}` : undefined;
  const title = 'Signals that have not been received';
  return [{ kind: 'table', title, columns: ['Sent', 'Name', 'Value'], rows, note, empty: { title } }];
}

/** @param awaited The name of a signal that the run is waiting for. */
export function runActions(workflow: string, { id: run, state }: WorkflowRunSummary, awaited: string = ''): Action[] {
  if (state !== 'stuck' && state !== 'queued' && state !== 'running' && state !== 'waiting') return [];
  const params = { workflow, run };
  const fields = [
    { name: 'signal', label: 'Name', value: awaited, isRequired: true },
    { name: 'value', label: 'Value as JSON', value: '' },
  ];
  return [
    ...(state === 'stuck' ? [{ label: 'Redrive', name: 'redrive', params }] : []),
    { label: 'Send signal', name: 'signal', params, fields, confirm: `Send a signal to ${run}.` },
    {
      label: 'Cancel run',
      name: 'cancel',
      params,
      confirm: `Cancel ${run} and its children, and run their compensations?`,
    },
    { label: 'Terminate', name: 'terminate', params, confirm: `Stop ${run} and its children without compensation?` },
  ];
}

/** The list of a workflow's runs. */
import type { WorkflowRunState, WorkflowRunSummary, WorkflowRuns } from '@quorate/engines';
import type { Params, Table, Value } from '../../views.ts';
import { conditionsIn } from '../filters.ts';
import { cursorFooter, type Footer, PAGE_ROWS, searchFooter } from '../paging.ts';
import { counted, elapsed, errorExcerpt, group, jsonExcerpt, link, time } from '../values.ts';
import { listButtons, rowButtons, selectionButtons } from './buttons.ts';
import { FILTERS, filterIn, searchRuns } from './filter.ts';
import { orderIn, sortsFor } from './order.ts';
import { badgeOf, isFinished, STATES, seenOf } from './states.ts';

/** A list shows only the start of an input, so it leaves out larger ones. */
export const LISTED_VALUE_MAX_BYTES = 4096;

async function findRuns(
  workflow: WorkflowRuns,
  state: WorkflowRunState | undefined,
  params: Params,
): Promise<{ readonly runs: readonly WorkflowRunSummary[]; readonly footer: Footer }> {
  const options = { ...filterIn(params), ...orderIn(state, params), ...(state && { state }), cursor: params['page'] };
  if (params['search'] !== undefined) {
    const { runs, searched, next } = await searchRuns(workflow, options, params, PAGE_ROWS);
    return { runs, footer: searchFooter(counted(searched, 'run'), next) };
  }
  const page = await workflow.find({ ...options, limit: PAGE_ROWS, valueMaxBytes: LISTED_VALUE_MAX_BYTES });
  return { runs: page.runs, footer: { ...cursorFooter(page.next), previous: page.previous } };
}

/** The runs that match the filter, as they were at the time `atMs` of the backend. */
export interface RunList {
  readonly state: WorkflowRunState | undefined;
  /** The states that have such runs. */
  readonly found: readonly WorkflowRunState[];
  readonly atMs: number;
}

export async function runsTable(
  workflow: WorkflowRuns,
  { state, found, atMs }: RunList,
  params: Params,
): Promise<Table> {
  const { name } = workflow;
  const { runs, footer } = await findRuns(workflow, state, params);
  const states = state === undefined ? [...found, ...runs.map((run) => run.state)] : [state];
  const linkTo = (text: string, { id }: WorkflowRunSummary): Value => link(text, { workflow: name, run: id });
  const columns: readonly (readonly [string, (run: WorkflowRunSummary) => Value])[] = [
    ['Run', (run) => linkTo(run.id, run)],
    ['State', (run) => badgeOf(run)],
    ['Error', ({ error, retrying }) => errorExcerpt(error ?? retrying?.message)],
    ['Key', ({ key }) => (key === undefined ? null : link(key, { workflow: name, key }))],
    ['Tags', ({ tags }) => (tags.length === 0 ? null : group(...tags))],
    ['Input', (run) => (run.isAbridged ? linkTo('Large: open the run', run) : jsonExcerpt(run.input))],
    ['Progress', (run) => (isFinished(run.state) ? null : jsonExcerpt(run.progress))],
    ['Started', ({ startedAt }) => time(startedAt)],
    ['Finished', ({ finishedAt }) => time(finishedAt)],
    ['Duration', (run) => (isFinished(run.state) ? elapsed(run.startedAt, run.finishedAt) : null)],
  ];
  const shown = columns.filter(([, cellOf]) => runs.some((run) => cellOf(run) !== null));
  const isNarrowed = Object.keys(conditionsIn(FILTERS, params)).length > 0;
  return {
    kind: 'table',
    title: state === undefined ? 'All runs' : `${STATES[state].text} runs`,
    search: 'Search in ids, inputs and errors',
    filters: FILTERS,
    sorts: sortsFor(state, params),
    columns: shown.map(([title]) => title),
    rows: runs.map((run) => ({
      id: run.id,
      seen: seenOf(run),
      cells: shown.map(([, cellOf]) => cellOf(run)),
      actions: rowButtons(name, run),
    })),
    empty: { title: isNarrowed ? 'No run matches' : `No ${state ?? ''} runs`.replace('  ', ' ') },
    actions: runs.length > 0 ? listButtons(name, states, atMs, params) : [],
    selectionActions: selectionButtons(name, runs),
    ...footer,
  };
}

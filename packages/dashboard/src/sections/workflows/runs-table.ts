/** The list of a workflow's runs. */
import type { WorkflowRunPage, WorkflowRunState, WorkflowRunSummary, WorkflowRuns } from '@quorate/engines';
import { toJsonText } from '@quorate/engines/internal';
import type { Action, Params, Table, Value } from '../../views.ts';
import { ofError } from '../history/error-search.ts';
import { matches, PAGE_ROWS } from '../paging.ts';
import { counted, elapsed, errorExcerpt, group, jsonExcerpt, link, time } from '../values.ts';
import { conditionFacts, conditionsIn, FILTERS, filterIn } from './filter.ts';
import { runsWithError } from './history.ts';
import { orderIn, sortsFor } from './order.ts';
import { redriveActions } from './run.ts';
import { badgeOf, isFinished, STATES, seenOf } from './states.ts';

/** A list shows only the start of an input, so it leaves out larger ones. */
export const LISTED_VALUE_MAX_BYTES = 4096;
/** No index covers inputs and errors, so a search reads for this long and then offers to continue. */
const SEARCH_MS_MAX = 500;
const SEARCH_BATCH = 200;

type Found = WorkflowRunPage & Pick<Table, 'note'>;

async function findRuns(workflow: WorkflowRuns, state: WorkflowRunState | undefined, params: Params): Promise<Found> {
  if ('error' in params) return runsWithError(workflow, params);
  const filter = { ...filterIn(params), ...orderIn(state, params), ...(state !== undefined && { state }) };
  let next = params['page'];
  if (params['search'] === undefined)
    return workflow.find({ ...filter, cursor: next, limit: PAGE_ROWS, valueMaxBytes: LISTED_VALUE_MAX_BYTES });
  const deadline = performance.now() + SEARCH_MS_MAX;
  const runs: WorkflowRunSummary[] = [];
  let searched = 0;
  do {
    const page = await workflow.find({ ...filter, cursor: next, limit: SEARCH_BATCH });
    searched += page.runs.length;
    runs.push(
      ...page.runs.filter(({ id, input, error, retrying }) =>
        matches(params, [id, error ?? retrying?.message, toJsonText(input)]),
      ),
    );
    next = page.next;
  } while (next !== undefined && runs.length < PAGE_ROWS && performance.now() < deadline);
  const rest = next === undefined ? '' : ' The next page continues the search.';
  return { runs, next, note: `Searched ${counted(searched, 'run')}.${rest}` };
}

/** @param atMs The time on the backend's clock before the list was read. */
export async function runsTable(
  workflow: WorkflowRuns,
  state: WorkflowRunState | undefined,
  atMs: number,
  params: Params,
): Promise<Table> {
  const { name } = workflow;
  const { runs, ...footer } = await findRuns(workflow, state, params);
  const linkTo = (text: string, { id }: WorkflowRunSummary): Value => link(text, { workflow: name, run: id });
  const columns: readonly (readonly [string, (run: WorkflowRunSummary) => Value])[] = [
    ['Run', (run) => linkTo(run.id, run)],
    ['State', (run) => badgeOf(run)],
    ['Error', ({ error, retrying }) => errorExcerpt(error ?? retrying?.message)],
    ['Key', ({ key }) => key ?? null],
    ['Tags', ({ tags }) => (tags.length === 0 ? null : group(...tags))],
    ['Input', (run) => (run.isAbridged ? linkTo('Large: open the run', run) : jsonExcerpt(run.input))],
    ['Progress', (run) => (isFinished(run.state) ? null : jsonExcerpt(run.progress))],
    ['Started', ({ startedAt }) => time(startedAt)],
    ['Finished', ({ finishedAt }) => time(finishedAt)],
    ['Duration', (run) => (isFinished(run.state) ? elapsed(run.startedAt, run.finishedAt) : null)],
  ];
  const shown = columns.filter(([, cellOf]) => runs.some((run) => cellOf(run) !== null));
  const isNarrowed = Object.keys(conditionsIn(params)).length > 0;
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
      actions: redriveActions(name, run),
    })),
    empty: { title: isNarrowed ? 'No run matches' : `No ${state ?? ''} runs`.replace('  ', ' ') },
    // Next to the results of a search, these would seem to apply only to the results.
    actions: params['search'] === undefined && runs.length > 0 ? listActions(name, state, atMs, params) : [],
    selectionActions: selectionActions(name, state),
    pageParam: 'page',
    ...footer,
    ...ofError('run', params),
  };
}

function listActions(workflow: string, state: WorkflowRunState | undefined, atMs: number, params: Params): Action[] {
  const conditions = conditionsIn(params);
  // Cancelling a whole workflow should take more than one click on its first page.
  if (state === undefined && Object.keys(conditions).length === 0) return [];
  const action = (label: string, name: string, effect: string): Action => ({
    label,
    name,
    params: { workflow, ...conditions, ...(state && { state }), asOf: String(atMs) },
    confirm: `${label} ${state ?? 'unfinished'} runs of ${workflow} in this list? ${effect}`,
    facts: conditionFacts(params),
    hasPreview: true,
  });
  return [
    ...(state === 'stuck' || state === 'failed'
      ? [action('Redrive all', 'redrive-all', 'Each follows its own plan.')]
      : []),
    state !== undefined && isFinished(state)
      ? action('Delete all', 'delete-all', 'Their children are deleted too.')
      : action('Cancel all', 'cancel-all', 'Their compensations run.'),
  ];
}

function selectionActions(workflow: string, state: WorkflowRunState | undefined): Action[] {
  const action = (label: string, each: string, confirm: string): Action => ({
    label,
    name: 'selection',
    params: { workflow, each },
    confirm,
  });
  const redrive = {
    ...action('Redrive', 'redrive', 'Continue the selected runs that are stuck or have failed?'),
    hasPreview: true,
  };
  const cancel = action('Cancel', 'cancel', 'Cancel the selected unfinished runs, and run their compensations?');
  const remove = action('Delete', 'delete', 'Delete the selected finished runs and their children permanently?');
  if (state === undefined) return [redrive, cancel, remove];
  return [...(state === 'stuck' || state === 'failed' ? [redrive] : []), isFinished(state) ? remove : cancel];
}

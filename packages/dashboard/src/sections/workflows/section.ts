import type { WorkflowRunState, WorkflowRunSummary, WorkflowRuns } from '@quorate/engines';
import { queueOfWorkflow } from '@quorate/engines/internal';
import type { Match, Matches, Section, Shared } from '../../section.ts';
import type { Count, Params, Stat, Table, View } from '../../views.ts';
import { conditionsIn } from '../filters.ts';
import { aroundList, periodIn } from '../history/block.ts';
import { errorNotice } from '../history/error-groups.ts';
import { lastHourCell, lastHourOf, withActive } from '../history/last-hour.ts';
import { pageOf } from '../paging.ts';
import { abandonedNotice, isUnused } from '../queues/presence.ts';
import { findInEach, findNames, MATCHES_MAX, merged } from '../search.ts';
import { serverTime } from '../server-time.ts';
import { triggerBlocks } from '../streams/triggers.ts';
import { unknownNameView } from '../unknown-name.ts';
import { badge, capped, errorExcerpt, jsonExcerpt, link, notice } from '../values.ts';
import { ACTIONS } from './actions.ts';
import { FILTERS, filterIn, searchRuns } from './filter.ts';
import { workflowHistory } from './history.ts';
import { runView } from './run.ts';
import { stateIn, workflowOf } from './runs.ts';
import { LISTED_VALUE_MAX_BYTES, runsTable } from './runs-table.ts';
import { badgeOf, COUNT_MAX, STATE_NAMES, STATES, TITLE } from './states.ts';

/** A count under a filter intersects indexes, which costs more for each run. */
const FILTERED_COUNT_MAX = 1000;
/** The runs with a common prefix are counted by reading all the runs between them. */
const PREFIX_COUNT_MAX = 100;
const QUEUE_PREFIX = queueOfWorkflow('');

export const workflowsSection: Section = {
  id: 'workflows',
  title: TITLE,
  isSupported: ({ backend }) => backend.queues !== undefined,
  async view(shared, params) {
    if (params['workflow'] === undefined) return listView(shared, params);
    return params['run'] === undefined ? workflowView(shared, params) : runView(shared, params);
  },
  actions: ACTIONS,
  searches: {
    covered: 'The start of the id of a run, its whole key or tag, or part of the name of a workflow',
    omitted: 'inputs and errors, which the page of a workflow searches',
  },
  async find(shared, term) {
    const names = await workflowNames(shared);
    const runs = await findInEach(names, 'workflows', (name) => findRuns(shared.admin.workflow(name), term));
    return merged(
      runs,
      findNames(withActive(names, await lastHourOf(shared, 'workflow')), term, 'Workflow', (workflow) => ({
        workflow,
      })),
    );
  },
};

async function workflowNames({ backend }: Shared): Promise<string[]> {
  const queues = (await backend.queues!.names()).filter((name) => name.startsWith(QUEUE_PREFIX));
  return queues.map((name) => name.slice(QUEUE_PREFIX.length)).sort();
}

async function findRuns(workflow: WorkflowRuns, term: string): Promise<Matches> {
  const { name } = workflow;
  const matchOf = (run: WorkflowRunSummary): Match => ({
    type: 'Run',
    name: run.id,
    to: { workflow: name, run: run.id },
    within: name,
    state: badgeOf(run),
    at: run.startedAt,
    detail: errorExcerpt(run.error) ?? jsonExcerpt(run.input),
  });
  const exact = await workflow.get(term);
  const found: Matches[] = [{ matches: exact === undefined ? [] : [matchOf(exact)] }];
  for (const [condition, param, label] of [
    ['key', 'key', 'key'],
    ['tag', 'tag', 'tag'],
    ['idPrefix', 'id', 'prefix'],
  ] as const) {
    const options = { [condition]: term, limit: MATCHES_MAX, valueMaxBytes: LISTED_VALUE_MAX_BYTES };
    const { runs, next } = await workflow.find(options);
    const all = { text: `All runs of ${name} with this ${label}`, to: { workflow: name, [param]: term } };
    found.push({ matches: runs.map(matchOf), more: next === undefined ? [] : [all] });
  }
  return merged(...found);
}

const countOf = (count: number, state: WorkflowRunState, max: number): Count =>
  capped(count, max, state === 'stuck' || state === 'failed' ? 'bad' : undefined);

async function listView(shared: Shared, params: Params): Promise<View> {
  const lastHour = await lastHourOf(shared, 'workflow');
  const names = withActive(await workflowNames(shared), lastHour);
  const { items, footer } = pageOf(names, params, (name) => [name]);
  const rows: Table['rows'][number][] = [];
  // One at a time, because the pool is the application's.
  for (const workflow of items) {
    const counts = await shared.admin.workflow(workflow).counts({ limit: COUNT_MAX + 1 });
    const cells = STATE_NAMES.map((state) => countOf(counts[state], state, COUNT_MAX));
    rows.push({ id: workflow, cells: [link(workflow, { workflow }), ...cells, lastHourCell(lastHour.get(workflow))] });
  }
  const table: Table = {
    kind: 'table',
    title: 'All workflows',
    search: 'Search by name',
    columns: ['Workflow', ...STATE_NAMES.map((state) => STATES[state].text), 'Last hour'],
    rows,
    empty: { title: 'No workflows yet', hint: 'A workflow appears here while it has runs. Start one with start().' },
    ...footer,
  };
  return { title: TITLE, blocks: [table] };
}

interface Counts {
  readonly counts: Readonly<Record<WorkflowRunState, number>>;
  /** A count above this has stopped early. */
  readonly max: number;
  /** Set if a search has not read all runs, so that each count may be higher. */
  readonly isPartial: boolean;
}

async function countRuns(workflow: WorkflowRuns, params: Params): Promise<Counts> {
  if (params['search'] !== undefined) {
    const { runs, next } = await searchRuns(workflow, filterIn(params), params, FILTERED_COUNT_MAX);
    const byState = Object.groupBy(runs, ({ state }) => state);
    const counts = Object.fromEntries(STATE_NAMES.map((state) => [state, byState[state]?.length ?? 0]));
    return { counts: counts as Counts['counts'], max: runs.length, isPartial: next !== undefined };
  }
  const conditions = conditionsIn(FILTERS, params);
  const filteredMax = 'id' in conditions ? PREFIX_COUNT_MAX : FILTERED_COUNT_MAX;
  const max = Object.keys(conditions).length === 0 ? COUNT_MAX : filteredMax;
  return { counts: await workflow.counts({ ...filterIn(params), limit: max + 1 }), max, isPartial: false };
}

async function workflowView(shared: Shared, params: Params): Promise<View> {
  const workflow = workflowOf(shared, params);
  const queue = shared.queue(queueOfWorkflow(workflow.name));
  if (await isUnused(queue, workflow)) {
    const [parts, known] = ['runs, workers, schedules or statistics', await workflowNames(shared)];
    const view = unknownNameView({ section: TITLE, noun: 'workflow', name: workflow.name, parts, known });
    return { ...view, blocks: [...view.blocks, ...(await triggerBlocks(shared, 'workflow', workflow.name))] };
  }
  const selected = stateIn(params);
  const atMs = await serverTime(shared);
  const { counts, max, isPartial } = await countRuns(workflow, params);
  const to = { workflow: workflow.name, ...conditionsIn(FILTERS, params), ...periodIn(params) };
  const total = STATE_NAMES.reduce((sum, state) => sum + Math.min(counts[state], max), 0);
  const isCapped = isPartial || STATE_NAMES.some((state) => counts[state] > max);
  const found = STATE_NAMES.filter((state) => counts[state] > 0);
  const stats: Stat[] = [
    {
      label: 'All',
      value: { kind: 'count', count: total, isCapped },
      to,
      isSelected: selected === undefined,
    },
    ...STATE_NAMES.map((state) => ({
      label: STATES[state].text,
      value: { ...countOf(counts[state], state, max), ...(isPartial && { isCapped: true }) },
      to: { ...to, state },
      isSelected: state === selected,
    })),
  ];
  const { isPaused } = await queue.counts({ limit: 1 });
  const lacksWorker = !isPaused && counts.queued > 0 && (await queue.workers()).length === 0;
  return {
    title: workflow.name,
    trail: [link(TITLE, {})],
    badges: isPaused ? [badge('Paused', 'warning')] : [],
    actions: isPaused ? [{ label: 'Resume', name: 'resume', params: { workflow: workflow.name } }] : [],
    blocks: [
      ...(counts.running > 0 ? await abandonedNotice(shared, queue, 'the running runs') : []),
      ...(lacksWorker ? [notice('No worker of this workflow has reported. Start one with work().', 'warning')] : []),
      ...(await errorNotice(workflow, { workflow: workflow.name }, params)),
      { kind: 'stats', stats },
      ...aroundList(
        await workflowHistory(workflow, atMs, params),
        await runsTable(workflow, { state: selected, found, atMs }, params),
        params,
      ),
      ...(await triggerBlocks(shared, 'workflow', workflow.name)),
    ],
  };
}

import type { WorkflowRunState, WorkflowRuns, WorkflowStatus } from '@quorate/engines';
import { wouldExposeSignal } from '@quorate/engines/internal';
import { conflict, HttpError, required, type Section, type Shared } from '../../section.ts';
import type { Params, Stat, Table, Value, View } from '../../views.ts';
import { cursorFooter, PAGE_ROWS, pageOf } from '../paging.ts';
import { counted, errorExcerpt, jsonExcerpt, link, time } from '../values.ts';
import { runActions, runView, STATES, TITLE } from './run.ts';

/** Counting takes time in proportion to the result, so it stops here. */
const COUNT_MAX = 10_000;
const COUNTS = ['queued', 'running', 'waiting', 'stuck', 'completed', 'unsuccessful'] as const;

const workflowOf = (shared: Shared, params: Params): WorkflowRuns =>
  shared.admin.workflow(required(params, 'workflow'));

export const workflowsSection: Section = {
  id: 'workflows',
  title: TITLE,
  isSupported: ({ backend }) => backend.queues?.append !== undefined,
  async view(shared, params) {
    if (params['workflow'] === undefined) return listView(shared, params);
    if (params['run'] !== undefined) return runView(workflowOf(shared, params), params['run'], params);
    return workflowView(shared, params);
  },
  actions: {
    async signal(shared, params) {
      const name = required(params, 'signal');
      const workflow = workflowOf(shared, params);
      const run = required(params, 'run');
      const value = signalValue(params['value'] || 'true');
      if (await wouldExposeSignal(workflow, run, value))
        throw conflict(
          'This dashboard lacks the codec of the run, so it cannot encode the value. Send the signal without a value, or from your application.',
        );
      await workflow.signal(run, name, value);
      return `Sent ${name}.`;
    },
    async cancel(shared, params) {
      if (!(await workflowOf(shared, params).cancel(required(params, 'run')))) throw conflict('The run has finished.');
      return 'Asked the run to stop. A worker runs its compensations.';
    },
    async terminate(shared, params) {
      if (!(await workflowOf(shared, params).terminate(required(params, 'run'))))
        throw conflict('The run has finished.');
      return 'Terminated the run.';
    },
    async redrive(shared, params) {
      if (!(await workflowOf(shared, params).redrive(required(params, 'run'))))
        throw conflict('The run is no longer stuck.');
      return 'The run will continue.';
    },
    'redrive-all': async (shared, params) =>
      `${counted(await workflowOf(shared, params).redriveAll(), 'run')} will continue.`,
  },
};

function signalValue(json: string): unknown {
  try {
    return JSON.parse(json);
  } catch {
    throw new HttpError(400, 'The value must be JSON, such as {"amount": 20} or "text".');
  }
}

const countOf = (status: WorkflowStatus | undefined, name: (typeof COUNTS)[number]): Value => ({
  kind: 'count',
  count: Math.min(status?.[name] ?? 0, COUNT_MAX),
  isCapped: (status?.[name] ?? 0) > COUNT_MAX,
  ...(name === 'stuck' && { tone: 'bad' }),
});

async function listView(shared: Shared, params: Params): Promise<View> {
  const { items, footer } = pageOf(await shared.workflows({ limit: COUNT_MAX + 1 }), params, ({ name }) => [name]);
  const table: Table = {
    kind: 'table',
    title: 'All workflows',
    search: 'Search by name',
    columns: ['Workflow', ...COUNTS.map((name) => (name === 'unsuccessful' ? 'Unsuccessful' : STATES[name].text))],
    rows: items.map((status) => ({
      id: status.name,
      cells: [link(status.name, { workflow: status.name }), ...COUNTS.map((name) => countOf(status, name))],
    })),
    empty: { title: 'No workflows yet', hint: 'A workflow appears here while it has runs. Start one with start().' },
    ...footer,
  };
  return { title: TITLE, blocks: [table] };
}

async function workflowView(shared: Shared, params: Params): Promise<View> {
  const workflow = workflowOf(shared, params);
  const status = (await shared.workflows({ limit: COUNT_MAX + 1 })).find(({ name }) => name === workflow.name);
  const firstUsed = (['stuck', 'waiting', 'running', 'queued'] as const).find((state) => (status?.[state] ?? 0) > 0);
  const selected = (params['state'] ?? firstUsed ?? 'completed') as WorkflowRunState;
  const stats = (Object.keys(STATES) as WorkflowRunState[]).map((state): Stat => {
    // The last three states share one count.
    const isCounted = state !== 'failed' && state !== 'cancelled' && state !== 'terminated';
    const value = isCounted
      ? countOf(status, state)
      : (status?.unsuccessful ?? 0) > 0
        ? 'Show'
        : countOf(status, 'unsuccessful');
    return { label: STATES[state].text, value, to: { workflow: workflow.name, state }, isSelected: state === selected };
  });
  const blocks = [{ kind: 'stats', stats } as const, await runsTable(workflow, selected, params)];
  return { title: workflow.name, trail: [link(TITLE, {})], blocks };
}

async function runsTable(workflow: WorkflowRuns, state: WorkflowRunState, params: Params): Promise<Table> {
  const { search, page: cursor } = params;
  const { runs, next } =
    search === undefined
      ? await workflow.list(state, { limit: PAGE_ROWS, cursor })
      : { runs: [await workflow.get(search)].filter((run) => run !== undefined), next: undefined };
  const confirm = `Let all stuck runs of ${workflow.name} continue?`;
  const redriveAll = { label: 'Redrive all', name: 'redrive-all', params: { workflow: workflow.name }, confirm };
  return {
    kind: 'table',
    title: search === undefined ? `${STATES[state].text} runs` : 'Runs in any state',
    search: 'Find a run by its full id',
    columns: ['Run', 'State', 'Input', 'Started', 'Finished', 'Error'],
    rows: runs.map((run) => ({
      id: run.id,
      cells: [
        link(run.id, { workflow: workflow.name, run: run.id }),
        ...[
          STATES[run.state],
          jsonExcerpt(run.input),
          time(run.startedAt),
          time(run.finishedAt),
          errorExcerpt(run.error),
        ],
      ],
      actions: runActions(workflow.name, run).filter(({ name }) => name === 'redrive'),
    })),
    empty: { title: search === undefined ? `No ${state} runs` : 'No run has this id' },
    actions: state === 'stuck' && search === undefined && runs.length > 0 ? [redriveAll] : [],
    ...cursorFooter(next),
  };
}

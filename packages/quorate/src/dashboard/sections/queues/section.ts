import type { FinishedJobState, Queue, QueueCounts, QueueJobState } from '@quorate/engines';
import type { Action, Badge, Params, Row, Value, View } from '@quorate/lab/views';
import { conflict, required, type Section, type Shared } from '../../section.ts';
import { pageOf } from '../paging.ts';
import { badge, counted, group, link } from '../values.ts';
import { QueueActivity } from './activity.ts';
import { jobsTable, jobView } from './jobs.ts';
import { STATE_NAMES, STATES, stateNamed } from './states.ts';

const TITLE = 'Queues';
/** Counting takes time in proportion to the result. It stops here in the list of queues, and in the view of one. */
const LIST_COUNT_MAX = 10_000;
const QUEUE_COUNT_MAX = 100_000;

const queueOf = (shared: Shared, params: Params): Queue => shared.queue(required(params, 'queue'));

export function queuesSection(): Section {
  const activity = new QueueActivity();
  return {
    id: 'queues',
    title: TITLE,
    isSupported: ({ backend }) => backend.queues !== undefined,
    async view(shared, params) {
      if (params['queue'] === undefined) return listView(shared, params);
      if (params['job'] !== undefined) return jobView(queueOf(shared, params), params['job']);
      return queueView(shared, params, activity);
    },
    actions: ACTIONS,
  };
}

const ACTIONS: NonNullable<Section['actions']> = {
  async pause(shared, params) {
    await queueOf(shared, params).pause();
    return `Paused ${params['queue']}. Running jobs continue.`;
  },
  async resume(shared, params) {
    await queueOf(shared, params).resume();
    return `Resumed ${params['queue']}.`;
  },
  async cancel(shared, params) {
    if (!(await queueOf(shared, params).cancel(required(params, 'job')))) throw conflict('The job has finished.');
    return 'Cancelled the job. If it is running, its handler is asked to stop.';
  },
  async redrive(shared, params) {
    if (!(await queueOf(shared, params).redrive(required(params, 'job'))))
      throw conflict('The job is no longer a dead letter.');
    return 'The job will run again.';
  },
  'redrive-all': async (shared, params) =>
    `${counted(await queueOf(shared, params).redriveAll(), 'job')} will run again.`,
  purge: async (shared, params) =>
    `Deleted ${counted(await queueOf(shared, params).purge(required(params, 'state') as FinishedJobState), 'job')}.`,
};

async function listView(shared: Shared, params: Params): Promise<View> {
  // `shared.queues()` would also count the queues on other pages.
  const names = (await shared.backend.queues!.names()).toSorted();
  const { items, footer } = pageOf(names, params, (name) => [name]);
  const rows: Row[] = [];
  // One at a time, because the pool is the application's.
  for (const name of items) {
    const counts = await shared.queue(name).counts({ limit: LIST_COUNT_MAX + 1 });
    const cells = STATE_NAMES.map((state) => countOf(counts, state, LIST_COUNT_MAX));
    const title = group(link(name, { queue: name }), ...badgesOf(counts));
    rows.push({ id: name, cells: [title, ...cells], actions: actionsOf(name, counts) });
  }
  const empty = { title: 'No queues yet', hint: 'A queue appears here while it has jobs. Add one with queue.add().' };
  const columns = ['Queue', ...STATE_NAMES.map((state) => STATES[state].label)];
  return {
    title: TITLE,
    blocks: [{ kind: 'table', title: 'All queues', search: 'Search by name', columns, rows, empty, ...footer }],
  };
}

async function queueView(shared: Shared, params: Params, activity: QueueActivity): Promise<View> {
  const queue = queueOf(shared, params);
  const selected = stateNamed(params['state'] ?? 'waiting');
  const counts = await queue.counts({ limit: QUEUE_COUNT_MAX + 1 });
  const stats = STATE_NAMES.map((state) => ({
    label: STATES[state].label,
    value: countOf(counts, state, QUEUE_COUNT_MAX),
    to: { queue: queue.name, state },
    isSelected: state === selected,
  }));
  return {
    title: queue.name,
    trail: [link(TITLE, {})],
    badges: badgesOf(counts),
    actions: actionsOf(queue.name, counts),
    blocks: [
      { kind: 'charts', charts: await activity.charts(shared, queue.name) },
      { kind: 'stats', stats },
      await jobsTable(queue, selected, params),
    ],
  };
}

const countOf = (counts: QueueCounts, state: QueueJobState, max: number): Value => ({
  kind: 'count',
  count: Math.min(counts[state], max),
  isCapped: counts[state] > max,
  ...(state === 'dead' && { tone: 'bad' }),
});

const badgesOf = ({ isPaused }: QueueCounts): Badge[] => (isPaused ? [badge('Paused', 'warning')] : []);

const actionsOf = (queue: string, { isPaused }: QueueCounts): Action[] => [
  isPaused
    ? { label: 'Resume', name: 'resume', params: { queue } }
    : { label: 'Pause', name: 'pause', params: { queue }, confirm: `Stop all workers from starting jobs of ${queue}?` },
];

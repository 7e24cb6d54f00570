import type { Queue, QueueCounts, QueueJobState } from '@quorate/engines';
import { isIntakeQueue, isInternalQueue } from '@quorate/engines/internal';
import type { Section, Shared } from '../../section.ts';
import type { Action, Badge, Fact, Params, Row, Table, Value, View } from '../../views.ts';
import { conditionsIn } from '../filters.ts';
import { aroundList, periodIn } from '../history/block.ts';
import { errorNotice } from '../history/error-groups.ts';
import { lastHourCell, lastHourOf, withActive } from '../history/last-hour.ts';
import { nameIn, oneOf } from '../inputs.ts';
import { lastReport } from '../instances.ts';
import { matches, pageOf, SEARCH_MS_MAX } from '../paging.ts';
import { findInEach, findNames, merged } from '../search.ts';
import { serverTime } from '../server-time.ts';
import { triggerBlocks } from '../streams/triggers.ts';
import { unknownNameView } from '../unknown-name.ts';
import { badge, capped, count, duration, group, link, time } from '../values.ts';
import { ACTIONS, queueOf } from './actions.ts';
import { deleteQueueAction } from './deletion.ts';
import { countMatches, filtersOf, type Matching } from './filter.ts';
import { findJobs } from './find.ts';
import { queueHistory } from './history.ts';
import { jobsTable, jobView } from './jobs.ts';
import { abandonedNotice, isUnused } from './presence.ts';
import { QUEUE_COUNT_MAX, STATE_NAMES, STATES } from './states.ts';
import { heldKeyNotice, heldKeysBlocks } from './waiting.ts';

const TITLE = 'Queues';
/** Counting takes time in proportion to the result. It stops here in the list of queues. */
const LIST_COUNT_MAX = 10_000;

/** The jobs with an error are counted by reading this many of each state. */
const ERROR_COUNT_MAX = 5000;
const NO_JOBS: Matching = { count: 0, isCapped: false };

const SORTS = [
  { id: 'name', label: 'By name' },
  { id: 'dead', label: 'Most dead letters first' },
  { id: 'waiting', label: 'Most waiting jobs first' },
] as const;
/** Sorting by a count reads every queue, and not only those on the page. */
const SORTED_QUEUES_MAX = 500;

export function queuesSection(): Section {
  return {
    id: 'queues',
    title: TITLE,
    isSupported: ({ backend }) => backend.queues !== undefined,
    async view(shared, params) {
      if (params['queue'] === undefined) return listView(shared, params);
      if (params['job'] !== undefined) return jobView(shared, queueOf(shared, params), params['job'], params);
      return isIntakeQueue(params['queue']) ? intakeView(shared, params) : queueView(shared, params);
    },
    actions: ACTIONS,
    searches: {
      covered: 'The whole id or key of a job, or part of the name of a queue',
      omitted: 'payloads, errors and the start of an id, which the page of a queue searches',
    },
    async find(shared, term) {
      const names = await queueNames(shared);
      const jobs = await findInEach(names, 'queues', (name, scanMax) => findJobs(shared.queue(name), term, scanMax));
      return merged(
        jobs,
        findNames(withActive(names, await lastHourOf(shared, 'queue')), term, 'Queue', (queue) => ({ queue })),
      );
    },
  };
}

const queueNames = async (shared: Shared): Promise<string[]> =>
  (await shared.backend.queues!.names()).filter((name) => !isInternalQueue(name)).sort();

async function listView(shared: Shared, params: Params): Promise<View> {
  // `shared.queues()` would also count the queues on other pages.
  const lastHour = await lastHourOf(shared, 'queue');
  const names = withActive(await queueNames(shared), lastHour);
  const counted = new Map<string, QueueCounts>();
  const countsOf = async (name: string): Promise<QueueCounts> => {
    if (!counted.has(name)) counted.set(name, await shared.queue(name).counts({ limit: LIST_COUNT_MAX + 1 }));
    return counted.get(name)!;
  };
  const sort = oneOf(
    params,
    'sort',
    SORTS.map(({ id }) => id),
    'name',
  );
  const found = names.filter((name) => matches(params, [name]));
  const isSorted = sort === 'name' || found.length <= SORTED_QUEUES_MAX;
  if (sort !== 'name' && isSorted) {
    // This counts many queues with each request.
    if (names.length <= SORTED_QUEUES_MAX)
      for (const queue of await shared.queues({ limit: LIST_COUNT_MAX + 1 })) counted.set(queue.name, queue);
    for (const name of found) await countsOf(name);
    found.sort((a, b) => counted.get(b)![sort] - counted.get(a)![sort]);
  }
  const { items, footer } = pageOf(found, params, (name) => [name]);
  const note = isSorted
    ? footer.note
    : `Only up to ${SORTED_QUEUES_MAX} queues can be sorted by a count. Search first.`;
  const rows: Row[] = [];
  // One at a time, because the pool is the application's.
  for (const name of items) {
    const counts = await countsOf(name);
    const cells = STATE_NAMES.map((state) => countOf(counts, state, LIST_COUNT_MAX));
    const waitingMs = counts.waiting === 0 ? undefined : await shared.backend.queues!.waitingMs(name);
    const title = group(link(name, { queue: name }), ...badgesOf(counts));
    rows.push({
      id: name,
      cells: [title, ...cells, duration(waitingMs), lastHourCell(lastHour.get(name))],
      actions: actionsOf(name, counts),
    });
  }
  const empty = { title: 'No queues yet', hint: 'A queue appears here while it has jobs. Add one with queue.add().' };
  const columns = ['Queue', ...STATE_NAMES.map((state) => STATES[state].label), 'Oldest wait', 'Last hour'];
  return {
    title: TITLE,
    blocks: [
      {
        kind: 'table',
        title: 'All queues',
        search: 'Search by name',
        columns,
        rows,
        empty,
        sorts: SORTS,
        ...footer,
        note,
      },
    ],
  };
}

async function queueView(shared: Shared, params: Params): Promise<View> {
  const queue = queueOf(shared, params);
  if (await isUnused(queue, queue)) {
    const [parts, known] = ['jobs, workers, schedules or statistics', await queueNames(shared)];
    const view = unknownNameView({ section: TITLE, noun: 'queue', name: queue.name, parts, known });
    return { ...view, blocks: [...view.blocks, ...(await triggerBlocks(shared, 'queue', queue.name))] };
  }
  const wanted = params['state'] === undefined ? undefined : oneOf(params, 'state', STATE_NAMES);
  const atMs = await serverTime(shared);
  const counts = await queue.counts({ limit: QUEUE_COUNT_MAX + 1 });
  const matching = await countFiltered(queue, counts, wanted ?? 'dead', params);
  // A link to an error or a key opens the first state that has such jobs.
  const selected = wanted ?? [...matching].find(([, { count }]) => count > 0)?.[0] ?? 'waiting';
  const facts = STATE_NAMES.map((state): Fact => [STATES[state].label, countOf(counts, state, QUEUE_COUNT_MAX)]);
  const stats = STATE_NAMES.map((state) => ({
    label: STATES[state].label,
    value: matching.has(state)
      ? ({ kind: 'count', ...matching.get(state)!, ...(state === 'dead' && { tone: 'bad' as const }) } as const)
      : countOf(counts, state, QUEUE_COUNT_MAX),
    to: { queue: queue.name, state, ...conditionsIn(filtersOf(state), params), ...periodIn(params) },
    isSelected: state === selected,
  }));
  return {
    title: queue.name,
    trail: [link(TITLE, {})],
    badges: badgesOf(counts),
    actions: [...actionsOf(queue.name, counts), deleteQueueAction(queue, atMs, facts)],
    blocks: [
      ...(counts.running > 0 ? await abandonedNotice(shared, queue, 'the running jobs') : []),
      ...(params['key'] ? await heldKeyNotice(queue, nameIn(params, 'key')) : []),
      ...(await errorNotice(queue, { queue: queue.name }, params)),
      { kind: 'stats', stats },
      ...(selected === 'waiting' && matching.size === 0 && counts.dead > 0 ? await heldKeysBlocks(queue) : []),
      ...aroundList(
        await queueHistory(queue, atMs, params),
        await jobsTable(queue, { state: selected, atMs, matching: matching.get(selected) }, params),
        params,
      ),
      ...(await triggerBlocks(shared, 'queue', queue.name)),
      await workersTable(shared, queue, atMs),
    ],
  };
}

/** Counts the jobs that match the filter, in each state to which it applies. `first` gets the most time. */
async function countFiltered(
  queue: Queue,
  counts: QueueCounts,
  first: QueueJobState,
  params: Params,
): Promise<Map<QueueJobState, Matching>> {
  // There are usually far more completed jobs than others.
  const states = [...new Set([first, 'dead', 'delayed', 'running', 'waiting', 'cancelled', 'completed'] as const)];
  const { error: errorGroup, ...others } = conditionsIn(filtersOf('dead'), params);
  if (errorGroup !== undefined && Object.keys(others).length === 0) {
    const found = await queue.counts({ errorGroup, limit: ERROR_COUNT_MAX });
    const matchingIn = (state: QueueJobState): Matching => ({
      count: found[state],
      isCapped: found.capped?.includes(state) === true,
    });
    return new Map(states.map((state) => [state, matchingIn(state)]));
  }
  const deadline = performance.now() + SEARCH_MS_MAX;
  const matching = new Map<QueueJobState, Matching>();
  for (const state of states) {
    if (Object.keys(conditionsIn(filtersOf(state), params)).length === 0) continue;
    const msMax = deadline - performance.now();
    matching.set(state, counts[state] === 0 ? NO_JOBS : await countMatches(queue, state, params, msMax));
  }
  return matching;
}

/** The messages that SQL, a transaction or a trigger has sent to a queue or workflow, and that its workers have rejected. */
async function intakeView(shared: Shared, params: Params): Promise<View> {
  const queue = queueOf(shared, params);
  const atMs = await serverTime(shared);
  const counts = await queue.counts({ limit: QUEUE_COUNT_MAX + 1 });
  const stats = [
    { label: 'Waiting for a worker', value: countOf(counts, 'waiting', QUEUE_COUNT_MAX) },
    { label: 'Rejected', value: countOf(counts, 'dead', QUEUE_COUNT_MAX) },
  ];
  return {
    title: `${queue.name.startsWith('quorate/actions/') ? 'Actions of triggers' : 'Messages from SQL and transactions'}: ${queue.name.replace(/^(quorate\/)?[^/]*\//, '')}`,
    blocks: [{ kind: 'stats', stats }, await jobsTable(queue, { state: 'dead', atMs }, params)],
  };
}

async function workersTable(shared: Shared, queue: Queue, nowMs: number): Promise<Table> {
  const rows = (await queue.workers()).map(({ host, pid, running, concurrentMax, startedAt, seenAt }, index) => ({
    id: String(index),
    cells: [
      host ?? null,
      pid === undefined ? null : String(pid),
      count(running),
      count(concurrentMax),
      time(startedAt),
      lastReport(shared, seenAt, nowMs),
    ],
  }));
  const columns = ['Host', 'Process', 'Running', 'Concurrency', 'Started', 'Last report'];
  return {
    kind: 'table',
    title: 'Workers',
    columns,
    rows,
    empty: { title: 'No worker has reported', hint: 'Start one with queue.work().' },
  };
}

const countOf = (counts: QueueCounts, state: QueueJobState, max: number): Value =>
  capped(counts[state], max, state === 'dead' ? 'bad' : undefined);

const badgesOf = ({ isPaused }: QueueCounts): Badge[] => (isPaused ? [badge('Paused', 'warning')] : []);

const actionsOf = (queue: string, { isPaused }: QueueCounts): Action[] => [
  isPaused
    ? { label: 'Resume', name: 'resume', params: { queue } }
    : { label: 'Pause', name: 'pause', params: { queue }, confirm: `Stop all workers from starting jobs of ${queue}?` },
];

/** The list of a queue's jobs, and the view of one job. */
import type { Queue, QueueJobInfo, QueueJobState } from '@quorate/engines';
import type { Action, Block, Params, Row, Table, View } from '../../views.ts';
import { matches, PAGE_ROWS } from '../paging.ts';
import { badge, count, counted, errorBlock, errorExcerpt, jsonBlock, jsonExcerpt, link, time } from '../values.ts';
import { scan } from './scan.ts';
import { isFinished, STATES } from './states.ts';

/** No index covers payloads, so a search reads this many jobs and then offers to continue. */
const SEARCH_JOBS_MAX = 10_000;
/** A list shows only the start of a payload, so it does not read larger ones. */
const LISTED_VALUE_MAX_BYTES = 4096;
const ID_MAX_BYTES = 512;

interface Found extends Pick<Table, 'note' | 'next'> {
  readonly jobs: readonly QueueJobInfo[];
}

export async function jobsTable(queue: Queue, state: QueueJobState, params: Params): Promise<Table> {
  const { jobs, ...footer } = await findJobs(queue, state, params);
  const { title, time: timeColumn } = STATES[state];
  const has = (field: keyof QueueJobInfo): boolean => jobs.some((job) => job[field] !== undefined);
  const columns: readonly (readonly [string, (job: QueueJobInfo) => Row['cells'][number], isShown?: boolean])[] = [
    ['Job', ({ id }) => ({ ...link(id, { queue: queue.name, job: id }), isCode: true })],
    ['State', stateBadge, jobs.some((job) => job.state !== state)],
    ['Key', ({ key }) => key ?? null, has('key')],
    ['Payload', ({ data, isAbridged }) => (isAbridged ? 'Large: open the job' : jsonExcerpt(data))],
    ['Progress', ({ progress }) => jsonExcerpt(progress), state === 'running' && has('progress')],
    ['Last error', ({ error }) => errorExcerpt(error), has('error')],
    ['Attempts', ({ attempts }) => count(attempts)],
    [timeColumn[0], (job) => time(job[timeColumn[1]])],
  ];
  const shown = columns.filter(([, , isShown = true]) => isShown);
  const isWholeList = params['search'] === undefined && jobs.length > 0;
  return {
    kind: 'table',
    title,
    search: 'Search by id, key, payload or error',
    columns: shown.map(([name]) => name),
    rows: jobs.map((job) => ({
      id: job.id,
      cells: shown.map(([, cellOf]) => cellOf(job)),
      actions: jobActions(queue.name, job),
    })),
    empty: { title: `No ${params['page'] === undefined ? '' : 'more '}${title.toLowerCase()}` },
    // Next to search results, these would seem to apply only to the results.
    actions: isWholeList ? stateActions(queue.name, state) : [],
    selectionActions: jobs.every((job) => job.state === state) ? selectionActions(queue.name, state) : [],
    ...footer,
  };
}

async function findJobs(queue: Queue, state: QueueJobState, params: Params): Promise<Found> {
  const { search, page: cursor } = params;
  if (search === undefined)
    return queue.list(state, { limit: PAGE_ROWS, cursor, valueMaxBytes: LISTED_VALUE_MAX_BYTES });
  const exact = Buffer.byteLength(search) <= ID_MAX_BYTES ? await queue.get(search) : undefined;
  if (exact !== undefined) return { jobs: [exact] };
  const jobs: QueueJobInfo[] = [];
  let searched = 0;
  const next = await scan(queue, state, {
    cursor,
    jobsMax: SEARCH_JOBS_MAX,
    visit(batch) {
      searched += batch.length;
      // A cursor exists only between batches, so a page has all the matches of its last batch.
      jobs.push(...batch.filter(({ id, key, error, json }) => matches(params, [id, key, error, json])));
      return jobs.length < PAGE_ROWS;
    },
  });
  const rest = next === undefined ? '' : ' The next page continues the search.';
  return { jobs, next, note: `Searched ${counted(searched, 'job')}.${rest}` };
}

export async function jobView(queue: Queue, id: string): Promise<View> {
  const job = await queue.get(id);
  const trail = [link('Queues', {}), link(queue.name, { queue: queue.name, ...(job && { state: job.state }) })];
  if (job === undefined) {
    const text = 'This job does not exist. Finished jobs are deleted after their retention period.';
    return { title: id, trail, blocks: [{ kind: 'notice', tone: 'neutral', text }] };
  }
  const facts = [
    ['Key', job.key ?? null],
    ['Priority', String(job.priority)],
    ['Attempts', count(job.attempts)],
    ['Worker crashes', count(job.crashes, 'bad')],
    ['Added', time(job.addedAt)],
    job.runAt === undefined ? (['Last started', time(job.startedAt)] as const) : (['Due', time(job.runAt)] as const),
    ['Finished', time(job.finishedAt)],
  ] as const;
  return {
    title: id,
    trail,
    badges: [stateBadge(job)],
    actions: [...jobActions(queue.name, job), ...otherActions(queue.name, job)],
    blocks: [
      { kind: 'facts', facts },
      ...errorBlock('Last error', job.error, job.errorDetails),
      ...jsonBlock('Payload', job.data),
      ...jsonBlock('Progress', job.progress),
      ...jsonBlock('Result', job.result),
      ...historyBlocks(job),
    ],
  };
}

function historyBlocks({ log, errors }: QueueJobInfo): Block[] {
  const lines = log.map(({ at, attempt, message }) => `${at.toISOString()}  attempt ${attempt}  ${message}`);
  const rows = errors.map(({ attempt, at, name, message }, index) => ({
    id: String(index),
    cells: [count(attempt), time(at), errorExcerpt(`${name}: ${message}`)],
  }));
  const attempts: Table = {
    kind: 'table',
    title: 'Failed attempts',
    columns: ['Attempt', 'Failed', 'Error'],
    rows,
    empty: { title: 'None' },
  };
  return [
    ...(lines.length === 0 ? [] : [{ kind: 'text', title: 'Log', text: lines.join('\n') } as const]),
    ...(rows.length > 1 ? [attempts] : []),
  ];
}

const stateBadge = ({ state }: QueueJobInfo) => badge(STATES[state].label, STATES[state].tone);

function jobActions(queue: string, { id: job, state }: QueueJobInfo): Action[] {
  if (state === 'dead') return [{ label: 'Redrive', name: 'redrive', params: { queue, job } }];
  if (isFinished(state)) return [];
  const confirm = `Cancel job ${job}? A cancelled job cannot be run again.`;
  const cancel = { label: 'Cancel job', name: 'cancel', params: { queue, job }, confirm };
  return state === 'delayed' ? [{ label: 'Run now', name: 'run', params: { queue, job } }, cancel] : [cancel];
}

/** The actions that only the view of one job has room for. */
function otherActions(queue: string, { id: job, state }: QueueJobInfo): Action[] {
  if (state === 'running') return [];
  const params = { queue, job };
  const remove = {
    label: 'Delete',
    name: 'delete',
    params,
    confirm: `Delete job ${job} permanently?`,
    goTo: { queue, state },
  };
  if (isFinished(state)) return [remove];
  return [
    { label: 'Highest priority', name: 'prioritise', params },
    { label: 'Delay an hour', name: 'delay', params },
    remove,
  ];
}

function selectionActions(queue: string, state: QueueJobState): Action[] {
  const action = (label: string, each: string, confirm?: string): Action => ({
    ...{ label, name: 'selection', params: { queue, each } },
    ...(confirm !== undefined && { confirm }),
  });
  return [
    ...(state === 'dead' ? [action('Redrive', 'redrive')] : []),
    ...(state === 'delayed' ? [action('Run now', 'run')] : []),
    ...(isFinished(state) ? [] : [action('Cancel', 'cancel', 'Cancel the selected jobs? They cannot be run again.')]),
    ...(state === 'running' ? [] : [action('Delete', 'delete', 'Delete the selected jobs permanently?')]),
  ];
}

function stateActions(queue: string, state: QueueJobState): Action[] {
  if (state === 'running') return [];
  const all = `all ${STATES[state].title.toLowerCase()} of ${queue}`;
  if (!isFinished(state))
    return [
      {
        label: 'Cancel all',
        name: 'cancel-all',
        params: { queue, state },
        confirm: `Cancel ${all}? They cannot be run again.`,
      },
    ];
  const purge = { label: 'Delete all', name: 'purge', params: { queue, state }, confirm: `Delete ${all} permanently?` };
  const redrive = { label: 'Redrive all', name: 'redrive-all', params: { queue }, confirm: `Run ${all} again?` };
  return state === 'dead' ? [redrive, purge] : [purge];
}

/** The list of a queue's jobs, and the view of one job. */

import type { Queue, QueueJobInfo, QueueJobState } from '@quorate/engines';
import type { Shared } from '../../section.ts';
import type { Action, Badge, Block, Params, Row, Table, View } from '../../views.ts';
import { FINISH_FILTERS } from '../finish-filter.ts';
import { ofError } from '../history/error-search.ts';
import { cursorFooter, matches, PAGE_ROWS, pageBy } from '../paging.ts';
import { serverTime } from '../server-time.ts';
import {
  badge,
  capped,
  count,
  counted,
  errorBlock,
  errorExcerpt,
  exactTime,
  jsonBlock,
  jsonExcerpt,
  link,
  notice,
  time,
} from '../values.ts';
import { HOUR_MS, seenOf } from './actions.ts';
import { jobFilterIn, jobFilterParts } from './filter.ts';
import { jobsWithError } from './history.ts';
import { abandonedNotice } from './presence.ts';
import { scan } from './scan.ts';
import { isFinished, QUEUE_COUNT_MAX, STATES } from './states.ts';
import { whyWaiting } from './waiting.ts';

/** No index covers payloads, so a search reads this many jobs and then offers to continue. */
const SEARCH_JOBS_MAX = 10_000;
const SEARCH_MS_MAX = 350;
/** A list shows only the start of a payload, so it does not read larger ones. */
const LISTED_VALUE_MAX_BYTES = 4096;
const ID_MAX_BYTES = 512;
const LOG_ROWS = 100;
const HOLDS_KEY = 'Later jobs with the same key or debounce wait until you redrive or delete this dead letter.';

interface Found extends Pick<Table, 'note' | 'next'> {
  readonly jobs: readonly QueueJobInfo[];
}

/** The jobs of one state, as they were counted at the time `atMs` of the backend. */
export interface JobList {
  readonly state: QueueJobState;
  readonly count: number;
  readonly atMs: number;
}

export async function jobsTable(queue: Queue, list: JobList, params: Params): Promise<Table> {
  const { state } = list;
  const { jobs, note, next } = await findJobs(queue, state, params);
  const { title, time: timeColumn } = STATES[state];
  const has = (field: keyof QueueJobInfo): boolean => jobs.some((job) => job[field] !== undefined);
  const columns: readonly (readonly [string, (job: QueueJobInfo) => Row['cells'][number], isShown?: boolean])[] = [
    ['Job', ({ id }) => ({ ...link(id, { queue: queue.name, job: id }), isCode: true })],
    ['State', stateBadge, jobs.some((job) => job.state !== state)],
    ['Key', ({ key }) => key ?? null, has('key')],
    [
      'Payload',
      ({ id, data, isAbridged }) =>
        isAbridged ? link('Large: open the job', { queue: queue.name, job: id }) : jsonExcerpt(data),
    ],
    ['Progress', ({ progress }) => jsonExcerpt(progress), state === 'running' && has('progress')],
    ['Last error', ({ error }) => errorExcerpt(error), has('error')],
    ['Attempts', ({ attempts }) => count(attempts)],
    'error' in params
      ? ['Last failed', ({ errors }) => time(errors.at(-1)?.at)]
      : [timeColumn[0], (job) => time(job[timeColumn[1]])],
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
      ...(job.state === state && { seen: seenOf(job) }),
      cells: shown.map(([, cellOf]) => cellOf(job)),
      actions: jobActions(queue.name, job),
    })),
    empty: { title: `No ${params['page'] === undefined ? '' : 'more '}${title.toLowerCase()}` },
    // Next to search results, these would seem to apply only to the results.
    actions: isWholeList ? stateActions(queue.name, list, params) : [],
    selectionActions: selectionActions(queue.name, state),
    ...(await jobFilterParts(queue, state, params)),
    ...cursorFooter(next),
    ...ofError('job', params),
    note,
  };
}

async function findJobs(queue: Queue, state: QueueJobState, params: Params): Promise<Found> {
  if ('error' in params) return jobsWithError(queue, LISTED_VALUE_MAX_BYTES, params);
  const { search, page: cursor } = params;
  if (search === undefined)
    return queue.list(state, {
      ...jobFilterIn(state, params),
      limit: PAGE_ROWS,
      cursor,
      valueMaxBytes: LISTED_VALUE_MAX_BYTES,
    });
  const exact = Buffer.byteLength(search) <= ID_MAX_BYTES ? await queue.get(search) : undefined;
  const jobs: QueueJobInfo[] = exact !== undefined && cursor === undefined ? [exact] : [];
  let searched = 0;
  const next = await scan(queue, state, {
    cursor,
    filter: jobFilterIn(state, params),
    jobsMax: SEARCH_JOBS_MAX,
    msMax: SEARCH_MS_MAX,
    visit(batch) {
      searched += batch.length;
      // A cursor exists only between batches, so a page has all the matches of its last batch.
      jobs.push(
        ...batch.filter(({ id, key, error, json }) => id !== exact?.id && matches(params, [id, key, error, json])),
      );
      return jobs.length < PAGE_ROWS;
    },
  });
  const rest = next === undefined ? '' : ' The next page continues the search.';
  return { jobs, next, note: `Searched ${counted(searched, 'job')}.${rest}` };
}

export async function jobView(shared: Shared, queue: Queue, id: string, params: Params): Promise<View> {
  const atMs = await serverTime(shared);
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
    ['Worker', job.worker === undefined ? null : link(job.worker, { section: 'instances', search: job.worker })],
  ] as const;
  const obstacle = job.state === 'waiting' ? await whyWaiting(queue, job) : undefined;
  return {
    title: id,
    trail,
    badges: [stateBadge(job)],
    actions: [...jobActions(queue.name, job), ...otherActions(queue.name, job, atMs)],
    blocks: [
      ...(obstacle === undefined ? [] : [notice(obstacle, 'warning')]),
      ...(job.state === 'running' ? await abandonedNotice(shared, queue, 'this job') : []),
      ...(job.holdsKey ? [notice(HOLDS_KEY, 'warning')] : []),
      { kind: 'facts', facts },
      ...errorBlock('Last error', job.error, job.errorDetails, job.state === 'completed'),
      ...jsonBlock('Payload', job.data),
      ...jsonBlock('Progress', job.progress),
      ...jsonBlock('Result', job.result),
      ...historyBlocks(job, params),
    ],
  };
}

function historyBlocks({ log, errors }: QueueJobInfo, params: Params): Block[] {
  const lines = log.map(({ at, attempt, message }, index) => ({
    id: String(index),
    cells: [exactTime(at), count(attempt), { kind: 'code', text: message } as const],
  }));
  const { items, footer } = pageBy('log', lines, params, LOG_ROWS);
  const logTable: Table = {
    kind: 'table',
    title: 'Log',
    columns: ['Time', 'Attempt', 'Message'],
    rows: items,
    empty: { title: 'None' },
    ...footer,
  };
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
  return [...(lines.length === 0 ? [] : [logTable]), ...(rows.length > 1 ? [attempts] : [])];
}

export const stateBadge = ({ state }: QueueJobInfo): Badge => badge(STATES[state].label, STATES[state].tone);

function jobActions(queue: string, job: QueueJobInfo): Action[] {
  const { id, state } = job;
  const params = { queue, job: id, seen: seenOf(job) };
  if (state === 'dead') return [{ label: 'Redrive', name: 'redrive', params }];
  if (isFinished(state)) return [];
  const confirm = `Cancel job ${id}? A cancelled job cannot be run again.`;
  const cancel = { label: 'Cancel job', name: 'cancel', params, confirm };
  return state === 'delayed' ? [{ label: 'Run now', name: 'run', params }, cancel] : [cancel];
}

/** The actions that only the view of one job has room for. */
function otherActions(queue: string, job: QueueJobInfo, atMs: number): Action[] {
  const { id, state, key, runAt } = job;
  if (state === 'running') return [];
  const params = { queue, job: id, seen: seenOf(job) };
  if (isFinished(state))
    return [
      ...(state === 'dead' && key !== undefined ? [redriveKey(queue, key, { ...params, asOf: String(atMs) })] : []),
      { label: 'Delete', name: 'delete', params, confirm: `Delete job ${id} permanently?`, goTo: { queue, state } },
    ];
  const facts = [
    ['Due', time(runAt) ?? 'now'],
    ['Due afterwards', runAt === undefined ? 'in 1 h' : time(Number(runAt) + HOUR_MS)],
  ] as const;
  return [
    { label: 'Highest priority', name: 'prioritise', params },
    { label: 'Delay an hour', name: 'delay', params, confirm: `Delay job ${id} by an hour?`, facts },
  ];
}

const redriveKey = (queue: string, key: string, params: Params): Action => ({
  label: 'Redrive its key',
  name: 'redrive-key',
  params,
  confirm: `Run all dead letters of ${queue} with the key ${key} again?`,
});

function selectionActions(queue: string, state: QueueJobState): Action[] {
  const action = (label: string, each: string, confirm?: string): Action => ({
    label,
    name: 'selection',
    params: { queue, each },
    ...(confirm !== undefined && { confirm }),
  });
  return [
    ...(state === 'dead' ? [action('Redrive', 'redrive')] : []),
    ...(state === 'delayed' ? [action('Run now', 'run')] : []),
    isFinished(state)
      ? action('Delete', 'delete', 'Delete the selected jobs permanently?')
      : action('Cancel', 'cancel', 'Cancel the selected jobs? They cannot be run again.'),
  ];
}

function stateActions(queue: string, { state, count, atMs }: JobList, shown: Params): Action[] {
  if (state === 'running') return [];
  const period = FINISH_FILTERS.filter(({ name }) => isFinished(state) && shown[name]);
  const all = `all ${STATES[state].title.toLowerCase()} of ${queue}${period.length > 0 ? ' in this period' : ''}`;
  const params = {
    queue,
    state,
    asOf: String(atMs),
    ...Object.fromEntries(period.map(({ name }) => [name, shown[name]!])),
  };
  // The page's count is that of the action only if the time alone defines the list.
  const scope: Pick<Action, 'facts' | 'hasPreview'> =
    isFinished(state) && period.length === 0
      ? {
          facts: [
            ['Jobs', capped(count, QUEUE_COUNT_MAX)],
            ['Finished by', time(atMs)],
          ],
        }
      : { facts: period.map(({ name, label }) => [label, shown[name]!]), hasPreview: true };
  const action = (label: string, name: string, confirm: string): Action => ({ label, name, params, confirm, ...scope });
  if (!isFinished(state)) return [action('Cancel all', 'cancel-all', `Cancel ${all}? They cannot be run again.`)];
  const purge = action('Delete all', 'purge', `Delete ${all} permanently?`);
  return state === 'dead' ? [action('Redrive all', 'redrive-all', `Run ${all} again?`), purge] : [purge];
}

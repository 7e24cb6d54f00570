/** The list of a queue's jobs, and the view of one job. */

import type { Queue, QueueJobInfo, QueueJobState } from '@quorate/engines';
import type { Shared } from '../../section.ts';
import type { Badge, Block, Params, Table, Value, View } from '../../views.ts';
import { cursorFooter, type Footer, PAGE_ROWS, pageBy, SEARCH_MS_MAX, searchFooter } from '../paging.ts';
import { scheduleFacts } from '../schedules.ts';
import { serverTime } from '../server-time.ts';
import {
  badge,
  count,
  counted,
  errorBlock,
  errorExcerpt,
  exactTime,
  group,
  jsonBlock,
  jsonExcerpt,
  link,
  notice,
  time,
} from '../values.ts';
import { seenOf } from './actions.ts';
import { jobButtons, listButtons, rowButtons, selectionButtons } from './buttons.ts';
import { filtersOf, jobFilterIn, type Matching, orderIn, sortsOf } from './filter.ts';
import { abandonedNotice } from './presence.ts';
import { scan } from './scan.ts';
import { STATES } from './states.ts';
import { jobLink, whyWaiting } from './waiting.ts';

/** A search reads this many jobs for one page. */
const SEARCH_JOBS_MAX = 10_000;
/** A list shows only the start of a payload, so it does not read larger ones. */
const LISTED_VALUE_MAX_BYTES = 4096;
const ID_MAX_BYTES = 512;
const LOG_ROWS = 100;
const HOLDS_KEY = 'Later jobs with the same key or debounce wait until you redrive or delete this dead letter.';

/** The jobs of one state, as they were at the time `atMs` of the backend. */
export interface JobList {
  readonly state: QueueJobState;
  readonly atMs: number;
  /** How many match the filter, if the list has one. */
  readonly matching?: Matching | undefined;
}

export async function jobsTable(queue: Queue, { state, atMs, matching }: JobList, params: Params): Promise<Table> {
  const { jobs, footer } = await findJobs(queue, state, params);
  const { title, time: timeColumn } = STATES[state];
  const has = (field: keyof QueueJobInfo): boolean => jobs.some((job) => job[field] !== undefined);
  const idOf = (job: QueueJobInfo): Value => {
    const id = { ...jobLink(queue, job.id), isCode: true };
    return marksOf(job).length === 0 ? id : group(id, ...marksOf(job));
  };
  const columns: readonly (readonly [string, (job: QueueJobInfo) => Value, isShown?: boolean])[] = [
    ['Job', idOf],
    ['State', stateBadge, jobs.some((job) => job.state !== state)],
    ['Key', (job) => keyLink(queue, job), has('key')],
    [
      'Payload',
      ({ id, data, isAbridged }) =>
        isAbridged ? link('Large: open the job', { queue: queue.name, job: id }) : jsonExcerpt(data),
    ],
    ['Progress', ({ progress }) => jsonExcerpt(progress), state === 'running' && has('progress')],
    ['Last error', ({ error }) => errorExcerpt(error), has('error')],
    ['Attempts', ({ attempts }) => count(attempts)],
    [timeColumn[0], (job) => time(job[timeColumn[1]])],
  ];
  const shown = columns.filter(([, , isShown = true]) => isShown);
  const total = matching && ` that match: ${matching.count.toLocaleString('en')}${matching.isCapped ? '+' : ''}`;
  return {
    kind: 'table',
    title: title + (total ?? ''),
    search: 'Search by id, key, payload or error',
    filters: filtersOf(state),
    sorts: sortsOf(state, params),
    columns: shown.map(([name]) => name),
    rows: jobs.map((job) => ({
      id: job.id,
      ...(job.state === state && { seen: seenOf(job) }),
      cells: shown.map(([, cellOf]) => cellOf(job)),
      actions: rowButtons(queue.name, job),
    })),
    empty: { title: `No ${params['page'] === undefined ? '' : 'more '}${title.toLowerCase()}` },
    actions: jobs.some((job) => job.state === state) ? listButtons(queue.name, state, atMs, params) : [],
    selectionActions: selectionButtons(queue.name, state),
    ...footer,
  };
}

async function findJobs(
  queue: Queue,
  state: QueueJobState,
  params: Params,
): Promise<{ readonly jobs: readonly QueueJobInfo[]; readonly footer: Footer }> {
  const { search, page: cursor } = params;
  const { listed, test, readsPayload } = jobFilterIn(state, params);
  const filter = { ...listed, ...orderIn(state, params) };
  const valueMaxBytes = readsPayload ? undefined : LISTED_VALUE_MAX_BYTES;
  if (test === undefined) {
    const { jobs, next } = await queue.list(state, { ...filter, limit: PAGE_ROWS, cursor, valueMaxBytes });
    const isPartial = listed.errorGroup !== undefined && next !== undefined && jobs.length < PAGE_ROWS;
    return { jobs, footer: isPartial ? searchFooter('a part of the jobs', next) : cursorFooter(next) };
  }
  // A whole id is found in any state, and however many jobs there are.
  const exact = search && Buffer.byteLength(search) <= ID_MAX_BYTES ? await queue.get(search) : undefined;
  const isShownFirst = exact !== undefined && (exact.state !== state || (test(exact) && isEmpty(listed)));
  const jobs: QueueJobInfo[] = isShownFirst && cursor === undefined ? [exact] : [];
  let searched = 0;
  const next = await scan(queue, state, {
    cursor,
    filter,
    valueMaxBytes,
    jobsMax: SEARCH_JOBS_MAX,
    msMax: SEARCH_MS_MAX,
    visit(batch) {
      searched += batch.length;
      // A cursor exists only between batches, so a page has all the matches of its last batch.
      jobs.push(...batch.filter((job) => !(isShownFirst && job.id === exact.id) && test(job)));
      return jobs.length < PAGE_ROWS;
    },
  });
  return { jobs, footer: searchFooter(counted(searched, 'job'), next) };
}

const isEmpty = (filter: object): boolean => Object.keys(filter).length === 0;

export async function jobView(shared: Shared, queue: Queue, id: string, params: Params): Promise<View> {
  const atMs = await serverTime(shared);
  const job = await queue.get(id);
  const trail = [link('Queues', {}), link(queue.name, { queue: queue.name, ...(job && { state: job.state }) })];
  if (job === undefined) {
    const text = 'This job does not exist. Finished jobs are deleted after their retention period.';
    return { title: id, trail, blocks: [{ kind: 'notice', tone: 'neutral', text }] };
  }
  const facts = [
    ['Key', keyLink(queue, job)],
    ['Priority', String(job.priority)],
    ['Attempts', count(job.attempts)],
    ['Worker crashes', count(job.crashes, 'bad')],
    ['Added', time(job.addedAt)],
    job.runAt === undefined ? (['Last started', time(job.startedAt)] as const) : (['Due', time(job.runAt)] as const),
    ['Finished', time(job.finishedAt)],
    ['Worker', job.worker === undefined ? null : link(job.worker, { section: 'instances', search: job.worker })],
    ...(await scheduleFacts(shared, { kind: 'queue', name: queue.name }, id)),
  ] as const;
  const obstacle = job.state === 'waiting' ? await whyWaiting(queue, job) : undefined;
  const behind =
    job.key === undefined ? [] : [link('Show them', { queue: queue.name, state: 'waiting', key: job.key })];
  return {
    title: id,
    trail,
    badges: [stateBadge(job), ...marksOf(job)],
    actions: jobButtons(queue.name, job, atMs),
    blocks: [
      ...(obstacle === undefined ? [] : [notice(obstacle.text, 'warning', ...obstacle.links)]),
      ...(job.state === 'running' ? await abandonedNotice(shared, queue, 'this job') : []),
      ...(job.holdsKey ? [notice(HOLDS_KEY, 'warning', ...behind)] : []),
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

const marksOf = ({ holdsKey, isCancelling }: QueueJobInfo): Badge[] => [
  ...(holdsKey ? [badge('Holds its key', 'bad')] : []),
  ...(isCancelling ? [badge('Cancellation requested', 'warning')] : []),
];

const keyLink = ({ name }: Queue, { key, state }: QueueJobInfo): Value =>
  key === undefined ? null : link(key, { queue: name, state, key });

/** Reads, lists and counts jobs. Each state is a few ranges of one index, so no query visits jobs of another state. */

import type { JobPhase } from '../../../ports/job-index.ts';
import type {
  ClaimedQueueJob,
  FinishRange,
  KeyedJobs,
  QueueCounts,
  QueueJobState,
  QueueStore,
  StateLimits,
  StoredQueueJob,
} from '../../../ports/queue-store.ts';
import { entryOf } from '../../support/queues/job-index.ts';
import { CLAIM_MAX_BYTES, checkCursor, invalidCursor } from '../../support/queues/queue-limits.ts';
import { hasEnded, isFinished, type JobStage, publicState, WAITING_STAGES } from '../../support/queues/queue-stages.ts';
import type { Row } from '../client.ts';
import { ALL, bytes, NOW, SELECT_BY_KEYS } from '../expressions.ts';
import { INDEX_POSITION } from './job-index.ts';
import { byId, type JobTable } from './job-table.ts';
import { HAS_SLOT, IN_LINE } from './transitions.ts';

export const claimedColumns = (data: string): string => `id, ${data} as data, options, job_key, attempt, crashes`;
export const CLAIMED: string = claimedColumns('data');
/**
 * SQL for whether a job's payload or result exceeds `valueMaxBytes`. The check is cheap, because the SQL function
 * `length()` does not read the value.
 */
const exceeds = (valueMaxBytes: number | undefined): string =>
  valueMaxBytes === undefined ? 'false' : `(greatest(size, ifnull(length(result), 0)) > ${valueMaxBytes})`;

const stored = (
  isAbridged: string,
): string => `id, options, job_key, attempt, crashes, stage, turn, priority, progress, error, cancelling + 0 as is_cancelling,
if(${isAbridged}, 'null', data) as data, if(${isAbridged}, null, result) as result, ${isAbridged} as is_abridged,
due_at <= ${NOW} as is_due, added_at div 1000 as added_ms, last_start div 1000 as started_ms, due_at div 1000 as due_ms,
terms, phase, if(terms is null, null, ${INDEX_POSITION}) as index_position`;

const lengthOf = (column: string): string => `ifnull(length(${column}), 0)`;
const weight = (isAbridged: string): string =>
  `if(${isAbridged}, 0, size + ${lengthOf('result')}) + ${['options', 'progress', 'error'].map(lengthOf).join(' + ')}`;

const CURSOR = /^([a-z]+) (-?\d{1,19}) (\d{1,18}) (\d{1,18})$/;
const KEY_CURSOR = /^([0-2]) (\d{1,18})$/;
const STATES: readonly QueueJobState[] = ['waiting', 'delayed', 'running', 'completed', 'dead', 'cancelled'];

const textIn = (column: unknown): string | undefined => (column === null ? undefined : String(column));

export const claimedOf = (row: Row): ClaimedQueueJob => ({
  id: String(row['id']),
  data: String(row['data']),
  options: textIn(row['options']),
  key: textIn(row['job_key']),
  attempt: Number(row['attempt']),
  crashes: Number(row['crashes']),
});

function storedOf(row: Row): StoredQueueJob {
  const state = publicState(String(row['stage']) as JobStage, Number(row['is_due']) === 1);
  return {
    ...claimedOf(row),
    state,
    priority: Number(row['priority']),
    addedAtMs: Number(row['added_ms']),
    runAtMs: state === 'delayed' ? Number(row['due_ms']) : undefined,
    startedAtMs: row['started_ms'] === null ? undefined : Number(row['started_ms']),
    finishedAtMs: isFinished(state) ? Number(row['due_ms']) : undefined,
    progress: textIn(row['progress']),
    result: textIn(row['result']),
    error: row['error'] === null ? undefined : JSON.parse(String(row['error'])),
    ...(Number(row['is_abridged']) === 1 && { isAbridged: true }),
    ...(state === 'dead' && row['turn'] !== null && { holdsKey: true }),
    ...(state === 'running' && Number(row['is_cancelling']) === 1 && { isCancelling: true }),
    ...(row['terms'] !== null && {
      index: entryOf(String(row['terms']), String(row['phase']) as JobPhase, String(row['index_position'])),
    }),
  };
}

const stagesOf = (state: QueueJobState): readonly JobStage[] => (state === 'waiting' ? WAITING_STAGES : [state]);

/** A `from` clause, with its `where`, that reads the jobs in `stage` that have the public `state`. */
const range = (table: JobTable, stage: JobStage, state: QueueJobState): string =>
  table.inStage(stage) + (stage === 'delayed' ? ` and due_at ${state === 'delayed' ? '>' : '<='} ${NOW}` : '');

export async function getJobs(
  table: JobTable,
  ids: readonly string[],
  valueMaxBytes?: number,
): Promise<StoredQueueJob[]> {
  if (ids.length === 0) return [];
  const given = byId(ids);
  const sql = `${SELECT_BY_KEYS} ${stored(exceeds(valueMaxBytes))} from ${table.joined(given)} and stage <> 'expired' ${ALL}`;
  return (await table.query(sql, table.parameters(given))).rows.map(storedOf);
}

const finished = (operator: '>=' | '<', ms: number | undefined): string =>
  ms === undefined ? '' : ` and due_at ${operator} ${BigInt(ms) * 1000n}`;

export async function listJobs(
  table: JobTable,
  state: QueueJobState,
  limit: number,
  cursor: string | undefined,
  valueMaxBytes: number | undefined,
  { sinceMs, untilMs, isEarliestFirst, holdsKey }: FinishRange = {},
): ReturnType<QueueStore['list']> {
  const stages = stagesOf(state);
  const [, cursorStage, place, dueAt, seq] = CURSOR.exec(cursor ?? '') ?? [];
  const first = cursor === undefined ? 0 : stages.indexOf(cursorStage as JobStage);
  if (first < 0) throw invalidCursor(cursor);
  const [beyond, direction] = isFinished(state) && isEarliestFirst !== true ? ['<', 'desc'] : ['>', 'asc'];
  const period = finished('>=', sinceMs) + finished('<', untilMs) + (holdsKey ? ' and turn is not null' : '');
  // The columns are compared separately, because MySQL and MariaDB do not turn a row comparison into an index range.
  const afterCursor = `and (place ${beyond} ${place} or (place = ${place} and
(due_at ${beyond} ${dueAt} or (due_at = ${dueAt} and seq ${beyond} ${seq}))))`;
  const found: Row[] = [];
  for (const stage of stages.slice(first)) {
    if (found.length > limit) break;
    const order = `${stage === 'ready' || stage === 'suspect' ? 'place, ' : ''}due_at ${direction}, seq ${direction}`;
    const sql = `select id, ${weight(exceeds(valueMaxBytes))} as weight, concat_ws(' ', stage, place, due_at, seq) as next_cursor
from ${range(table, stage, state)}${period} ${stage === cursorStage ? afterCursor : ''} order by ${order} limit ?`;
    found.push(...(await table.query(sql, [table.queue, limit + 1 - found.length])).rows);
  }
  let sizeBytes = 0;
  const page = found.slice(0, limit).filter((row, index) => {
    sizeBytes += Number(row['weight']);
    return index === 0 || sizeBytes <= CLAIM_MAX_BYTES;
  });
  const ids = page.map(({ id }) => String(id));
  const jobs = new Map((await getJobs(table, ids, valueMaxBytes)).map((job) => [job.id, job]));
  return {
    jobs: [...new Set(ids)].flatMap((id) => jobs.get(id) ?? []).filter((job) => job.state === state),
    next: found.length > page.length ? String(page.at(-1)!['next_cursor']) : undefined,
  };
}

/**
 * Lists the unfinished jobs of a key. Delayed jobs that are not in the key's line share an index range with its
 * finished jobs, because `turn` is null for both. The query reads both kinds, and the finished jobs are filtered out
 * afterwards.
 */
export async function listKey(table: JobTable, key: string, limit: number, cursor?: string): Promise<KeyedJobs> {
  const [, first, after] = KEY_CURSOR.exec(cursor ?? '0 0') ?? [];
  if (first === undefined) throw invalidCursor(cursor);
  const parts = [0, IN_LINE, HAS_SLOT]
    .filter((keyState) => keyState >= Number(first))
    .map(
      (keyState) => `(select id, stage, seq, ${keyState} as part from ${table.tables.queueJob} force index (by_key)
where queue = ? and job_key = ? and turn <=> ${keyState || 'null'} and seq > ${keyState === Number(first) ? after : 0}
order by turn, seq limit ${limit})`,
    );
  const { rows } = await table.query(
    `select * from (${parts.join(' union all ')}) found order by part, seq limit ${limit}`,
    parts.flatMap(() => [table.queue, bytes(key)]),
  );
  const last = rows[limit - 1];
  return {
    ids: rows.filter(({ stage }) => !hasEnded(String(stage))).map(({ id }) => String(id)),
    next: last && `${last['part']} ${last['seq']}`,
  };
}

/**
 * Lists the dead letters of a key, newest first. The index `by_key` does not separate them from the key's other
 * finished jobs, so the scan visits those too.
 */
export async function listDeadOfKey(table: JobTable, key: string, limit: number, cursor?: string): Promise<KeyedJobs> {
  const before = checkCursor(cursor, /^\d{1,18}$/) ?? Number.MAX_SAFE_INTEGER;
  const parts = ['null', HAS_SLOT].map(
    (keyState) => `(select id, seq from ${table.tables.queueJob} force index (by_key)
where queue = ? and job_key = ? and turn <=> ${keyState} and seq < ${before} and stage = 'dead' order by turn desc, seq desc limit ${limit})`,
  );
  const { rows } = await table.query(
    `select * from (${parts.join(' union all ')}) found order by seq desc limit ${limit}`,
    parts.flatMap(() => [table.queue, bytes(key)]),
  );
  return { ids: rows.map(({ id }) => String(id)), next: rows[limit - 1]?.['seq']?.toString() };
}

/**
 * Returns how long the longest-waiting job has been due. The server reads only the first index entry of each
 * combination of stage, version and priority, and skips the others.
 */
export async function waitingMs({ query, tables, queue }: JobTable): Promise<number> {
  const { rows } = await query(
    `select ${NOW} - min(due_at) as waited from ${tables.queueJob} force index (by_stage)
where queue = ? and stage in (${WAITING_STAGES.map((stage) => `'${stage}'`)}) group by queue, stage, place ${ALL}`,
    [queue],
  );
  return Math.floor(Math.max(0, ...rows.map(({ waited }) => Number(waited))) / 1000);
}

export async function countJobs(table: JobTable, limit: number, enough: StateLimits = {}): Promise<QueueCounts> {
  const limitOf = (state: QueueJobState): number => enough[state] ?? limit;
  // Without a limit, count the rows directly. The limited form is slower, because the server copies the rows of a
  // subquery with a `limit` into a temporary table.
  const count = (from: string, max: number): string =>
    max === Number.MAX_SAFE_INTEGER
      ? `(select count(*) from ${from})`
      : `(select count(*) from (select 1 from ${from} limit ${max}) found)`;
  const terms = STATES.map((state) =>
    stagesOf(state).map((stage) => count(range(table, stage, state), limitOf(state))),
  );
  const sql = `${SELECT_BY_KEYS} ${terms.map((each, index) => `${each.join(' + ')} as \`${STATES[index]}\``).join(',\n')},
(select count(*) from ${table.tables.queue} where name = ? and paused) as paused limit 1`;
  const [row = {}] = (await table.query(sql, Array(terms.flat().length + 1).fill(table.queue))).rows;
  const counts = Object.fromEntries(STATES.map((state) => [state, Math.min(limitOf(state), Number(row[state]))]));
  return { ...(counts as Record<QueueJobState, number>), isPaused: Number(row['paused']) === 1 };
}

/** Journals in MySQL. The records of all lists share one table, and a foreign key deletes them with their job. */

import type { JobCondition } from '../../../ports/job-condition.ts';
import type { JobReopening, JournalPage, JournalRead, JournalWrite } from '../../../ports/journal-store.ts';
import type { QueueSettlement } from '../../../ports/queue-store.ts';
import { PAGE_MAX_BYTES, PAGE_RECORDS_MAX, pageOf } from '../../support/queues/journal-pages.ts';
import { isDuplicateKey } from '../errors.ts';
import {
  ALL,
  BY_KEY,
  bytes,
  INSERT,
  microseconds,
  NOW,
  prefixed,
  SELECT_BY_KEYS,
  withoutSafeUpdates,
} from '../expressions.ts';
import type { Tables } from '../schema.ts';
import { meeting } from './condition.ts';
import { byId, GIVEN_MAX_BYTES, type Given, type JobTable, parametersOf, tableOf } from './job-table.ts';
import { HAS_SLOT, IN_LINE, reopened } from './transitions.ts';

export const HAS_STOPPED = `stage in ('completed', 'cancelled', 'dead')`;

const HELD = `stage = 'running' and last_claim = claim and not cancelling`;

type List = JournalRead['list'];

/**
 * A subquery for `column` of the record at `position` in a job's `list`, or null if there is no such record. The job is
 * the one with the outer query's `id`.
 */
export const recordAt = (table: JobTable, column: string, list: List, position: string, lock: string = ''): string =>
  `(select ${column} from ${table.tables.queueList} stored_record ${BY_KEY}
where stored_record.job = id and stored_record.list = '${list}' and stored_record.position = ${position} ${lock})`;

const hasRecords = (table: JobTable, count: string): string =>
  `(${count} = 0 or ${recordAt(table, '1', 'journal', `${count} - 1`)} is not null)`;

/**
 * A subquery that evaluates `value` on the last record in a job's `list`, or null if the list is empty. The job is the
 * one with the outer query's `id`.
 */
export const ofLastRecord = ({ queueList }: Tables, list: List, value: string): string =>
  `(select ${value} from ${queueList} ${BY_KEY} where job = id and list = '${list}'
order by ${prefixed('job desc, list desc,')} position desc limit 1)`;

/** SQL for the position after the last stored record in `list` of the outer query's job, or 0 for an empty list. */
export const endOf = ({ tables }: JobTable, list: List): string =>
  `ifnull(${ofLastRecord(tables, list, 'position + 1')}, 0)`;

/** SQL for the length of a job's inbox, including messages that were dropped or are not acknowledged yet. */
export const inboxEnd = (table: JobTable): string => `greatest(inbox, ${endOf(table, 'inbox')})`;

/**
 * SQL that checks a settlement's `follows`: the journal has at least `journal_length` records, and the inbox at most
 * `inbox_length`. Both are columns of `given`. The inbox is read with a lock, to see a message that was inserted while
 * the statement waited for the job.
 */
export const follows = (table: JobTable): string =>
  `${hasRecords(table, 'journal_length')}
and (inbox_length is null or ${recordAt(table, '1', 'inbox', 'inbox_length', 'lock in share mode')} is null)`;

export const isLarge = (text: string = ''): boolean => Buffer.byteLength(text) > GIVEN_MAX_BYTES;

/**
 * Splits items into one part per statement. Each item for which `isAlone` holds gets its own part, so that its text can
 * be a plain parameter. Unlike a value in the table `given`, a parameter may have any size.
 */
export function inParts<T>(items: readonly T[], isAlone: (item: T) => boolean): T[][] {
  const parts = [items.filter((item) => !isAlone(item)), ...items.filter(isAlone).map((item) => [item])];
  return parts.filter((part) => part.length > 0);
}

export const claimsOf = (writes: readonly Pick<JournalWrite, 'id' | 'claimId' | 'position'>[]): Given => ({
  by: 'id',
  columns: ['claim', 'new_position'],
  rows: writes.map(({ id, claimId, position }) => [id, claimId, position]),
});

/**
 * Inserts journal records. It locks their jobs until the insert commits. Otherwise another worker could claim one of
 * the jobs meanwhile, and read its journal without the new record.
 *
 * @param where A condition that each job must meet. It can use the column `inbox_seen`, the write's `inboxSeen`.
 */
function insert(
  table: JobTable,
  writes: readonly JournalWrite[],
  where: string,
  onDuplicate: string,
): Promise<{ readonly count: number }> {
  const only = writes.length === 1 ? writes[0] : undefined;
  const rows = writes.map(({ id, claimId, position, record, lastRead, inboxSeen }) => [
    id,
    claimId,
    position,
    inboxSeen ?? -1,
    lastRead?.position ?? -1,
    ...(only ? ['', ''] : [record, lastRead?.record ?? '']),
  ]);
  const columns = ['claim', 'new_position', 'inbox_seen', 'read_position', 'new_record', 'read_record'];
  const given: Given = { by: 'id', columns, rows };
  // A subquery is added only if a write needs it, because MariaDB may run one whose result it does not use. Looking for
  // a missing record would lock a gap, and in a transaction that would block the writes of other jobs.
  const conditions = [where];
  if (writes.some(({ position }) => position > 0)) conditions.push(hasRecords(table, 'new_position'));
  if (writes.some(({ lastRead }) => lastRead !== undefined)) {
    const stored = recordAt(table, 'stored_record.record', 'inbox', 'read_position');
    conditions.push(`(read_position < 0 or ${stored} = ${only ? '?' : 'read_record'})`);
  }
  const sql = `${INSERT} into ${table.tables.queueList} (job, list, position, record)
select id, 'journal', new_position, ${only ? '?' : 'new_record'} from ${table.joined(given)} and ${conditions.join(' and ')}
for update ${onDuplicate}`;
  const parameters = table.parameters(given);
  if (only !== undefined) parameters.unshift(bytes(only.record));
  if (only?.lastRead !== undefined) parameters.push(bytes(only.lastRead.record));
  return table.query(sql, parameters);
}

/**
 * Inserts journal records, and returns how many it has inserted. A record that an earlier call has already stored is
 * left unchanged, and may or may not be counted.
 */
async function insertAll(table: JobTable, writes: readonly JournalWrite[], where: string): Promise<number> {
  let count = 0;
  for (const part of inParts(writes, ({ record, lastRead }) => isLarge(record) || isLarge(lastRead?.record)))
    count += (await insert(table, part, where, `on duplicate key update job = ${table.tables.queueList}.job`)).count;
  return count;
}

/**
 * Appends records to journals. Returns the job's inbox length for each write, or undefined if the write is refused.
 *
 * It also resets the jobs' `crashes`, and renews claims that have less than half of `ttlMs` left. `extend` may miss
 * these claims, because it skips locked jobs, and each append locks its job.
 */
export async function append(
  table: JobTable,
  writes: readonly JournalWrite[],
  ttlMs: number,
): Promise<(number | undefined)[]> {
  const needsRenewal = `(crashes > 0 or due_at < ${NOW} + ${microseconds(ttlMs / 2)})`;
  // First try to append with inserts alone. An insert cannot return inbox lengths or renew claims. So it only accepts
  // jobs whose inbox still has the length `inboxSeen`, and that need no renewal. If all records are stored, `inboxSeen`
  // is the length to return.
  if (writes.every(({ inboxSeen, closesInbox }) => inboxSeen !== undefined && closesInbox !== true)) {
    const count = await insertAll(table, writes, `${HELD} and inbox = inbox_seen and not ${needsRenewal}`);
    if (count === writes.length) return writes.map(({ inboxSeen }) => inboxSeen);
  }
  await insertAll(table, writes, HELD);
  const isAccepted = `${HELD} and ${hasRecords(table, '(new_position + 1)')}`;
  const closing = claimsOf(writes.filter(({ closesInbox }) => closesInbox));
  await table.update({ given: closing, where: isAccepted }, { inbox_closed: '1' });
  // The query below finds the accepted writes: those whose position has a record, and whose claim is valid. Checking
  // the claim now is enough. A lost claim is never regained, so a claim that is valid now was also valid during the
  // insert.
  const given = claimsOf(writes);
  const { rows } = await table.query(
    `${SELECT_BY_KEYS} id, ${inboxEnd(table)} as inbox_end, ${needsRenewal} as is_due
from ${table.joined(given)} and ${isAccepted} ${ALL}`,
    table.parameters(given),
  );
  const held = new Map(rows.map((row) => [String(row['id']), row]));
  const due = writes.filter(({ id }) => Number(held.get(id)?.['is_due']) === 1);
  const renewed = { crashes: '0', due_at: `greatest(due_at, ${NOW} + ${microseconds(ttlMs)})` };
  await table.update({ given: claimsOf(due), where: HELD }, renewed);
  return writes.map(({ id }) => (held.has(id) ? Number(held.get(id)!['inbox_end']) : undefined));
}

/**
 * Inserts the `record` of each `release` settlement into its job's journal. Call it before `settle`, because one
 * statement cannot both insert a record and update its job. Returns the settlements, with `follows.journal` raised by 1
 * in those releases, so that each applies only if its record is stored.
 */
export async function withStoredRecords(
  table: JobTable,
  settlements: readonly QueueSettlement[],
): Promise<readonly QueueSettlement[]> {
  const writes: JournalWrite[] = [];
  const following = settlements.map((each) => {
    if (each.kind !== 'release' || each.record === undefined) return each;
    const { id, claimId, record, follows } = each;
    writes.push({ id, claimId, position: follows!.journal, record });
    return { ...each, follows: { ...follows, journal: follows!.journal + 1 } };
  });
  await insertAll(table, writes, `stage = 'running' and last_claim = claim`);
  return following;
}

export async function appendWithin(table: JobTable, write: JournalWrite): Promise<boolean> {
  try {
    if ((await insert(table, [write], HELD, '')).count === 0) return false;
  } catch (error) {
    if (isDuplicateKey(error)) return false;
    throw error;
  }
  await table.update({ given: claimsOf([write]), where: `${HELD} and crashes > 0` }, { crashes: '0' });
  return true;
}

/** Deletes the records of each list whose positions are below `before`. */
export async function dropRecords(
  table: JobTable,
  lists: readonly { readonly id: string; readonly list: List; readonly before: number }[],
): Promise<void> {
  const { queueList } = table.tables;
  // Delete one range per statement. With several ranges, the server might choose to scan the whole table.
  for (const { id, list, before } of lists.filter((each) => each.before > 0)) {
    const sql = `delete ${queueList} from ${queueList} ${BY_KEY} where job = ? and list = '${list}' and position < ${before}`;
    await table.query(withoutSafeUpdates(sql), [bytes(id)]);
  }
}

export async function reopen(
  table: JobTable,
  { id, before, data, version }: JobReopening,
  condition?: JobCondition,
): Promise<boolean> {
  const where = meeting(`${HAS_STOPPED} and data = ?`, condition);
  const selection = { given: byId([id]), where, values: [bytes(before)] };
  return (
    (await table.update(selection, reopened(`${Buffer.byteLength(data)}`, `${version ?? 'version'}`), { data })) > 0
  );
}

export function reopenEach(
  table: JobTable,
  reopenings: readonly JobReopening[],
  condition?: JobCondition,
): Promise<number> {
  const rows = reopenings.map(({ id, before, data, version = 0 }) => [id, before, data, version]);
  const given = { by: 'id', columns: ['old_data', 'new_data', 'new_version'], rows } as const;
  const set = { ...reopened('length(new_data)', 'if(new_version = 0, version, new_version)'), data: 'new_data' };
  return table.update({ given, where: meeting(`${HAS_STOPPED} and data = old_data`, condition) }, set);
}

export async function jobsOfKey(table: JobTable, key: string, limit: number): Promise<string[]> {
  const withKeyState = (keyState: number): string =>
    `(select id, seq from ${table.tables.queueJob} force index (by_key) where queue = ? and job_key = ? and turn = ${keyState} order by seq limit ${limit})`;
  const sql = `select id from (${withKeyState(HAS_SLOT)} union all ${withKeyState(IN_LINE)}) jobs order by seq limit ${limit}`;
  const { rows } = await table.query(sql, [table.queue, bytes(key), table.queue, bytes(key)]);
  return rows.map(({ id }) => String(id));
}

/** Reads a payload in a transaction. Only a locking read sees a job that was added after the snapshot. */
export async function payloadWithin(table: JobTable, id: string): Promise<string | undefined> {
  const sql = `select data from ${table.tables.queueJob} force index (by_id) where id = ? and queue = ? limit 1`;
  for (const lock of ['', ' lock in share mode']) {
    const [row] = (await table.query(sql + lock, [bytes(id), table.queue])).rows;
    if (row !== undefined) return String(row['data']);
  }
  return undefined;
}

/**
 * Returns `reads`, with the `from` of each read of an output list adjusted. A negative `from` becomes the position of
 * the latest record. A `from` among the dropped records becomes the position of the oldest record that is left.
 */
async function withStoredStarts(table: JobTable, reads: readonly JournalRead[]): Promise<readonly JournalRead[]> {
  const ids = reads.filter(({ list }) => list === 'output').map(({ id }) => id);
  if (ids.length === 0) return reads;
  const given = byId(ids);
  const edge = (direction: string): string => `(select position from ${table.tables.queueList} ${BY_KEY}
where job = wanted and list = 'output' order by position ${direction} limit 1)`;
  const sql = `${SELECT_BY_KEYS} wanted, ${edge('asc')} as oldest, ${edge('desc')} as latest from ${tableOf(given)} ${ALL}`;
  const edges = new Map((await table.query(sql, parametersOf(given))).rows.map((row) => [String(row['wanted']), row]));
  return reads.map((read) => {
    if (read.list !== 'output') return read;
    return { ...read, from: Math.max(read.from, Number(edges.get(read.id)![read.from < 0 ? 'latest' : 'oldest'])) };
  });
}

/**
 * Returns a `union all` branch for `load`, with a row for each read that has a `keyQueue`. Its columns are -1, the
 * read's index, and whether that queue has an unfinished job whose key is the read's `id`.
 */
function keyJobsOf(
  { tables }: JobTable,
  reads: readonly JournalRead[],
): { sql: string; values: unknown[]; count: number } {
  const rows = reads.flatMap(({ id, keyQueue }, n) => (keyQueue === undefined ? [] : [[id, n, keyQueue]]));
  if (rows.length === 0) return { sql: '', values: [], count: 0 };
  const given: Given = { by: 'id', columns: ['n', 'key_queue'], rows };
  const withKeyState = (keyState: number): string =>
    `(select 1 from ${tables.queueJob} force index (by_key) where queue = key_queue and job_key = wanted and turn = ${keyState} limit 1)`;
  const sql = `union all select -1, n, coalesce(${withKeyState(HAS_SLOT)}, ${withKeyState(IN_LINE)}, 0) from ${tableOf(given)}`;
  return { sql, values: parametersOf(given), count: rows.length };
}

/** Reads a page of records. It reads their sizes first, so that the size of the page is bounded. */
export async function load(table: JobTable, asked: readonly JournalRead[]): Promise<JournalPage> {
  const reads = await withStoredStarts(table, asked);
  const from = (wanted: readonly (readonly [number, number])[]): [string, unknown[]] => {
    const rows = wanted.map(([n, end]) => [reads[n]!.id, n, reads[n]!.list, reads[n]!.from, end]);
    const given: Given = { by: 'id', columns: ['n', 'wanted_list', 'from_position', 'to_position'], rows };
    const on = 'job = wanted and list = wanted_list and position >= from_position and position < to_position';
    return [`from ${tableOf(given)} straight_join ${table.tables.queueList} ${BY_KEY} on ${on}`, parametersOf(given)];
  };
  const endOf = (read: JournalRead): number => read.from + Math.min(read.limit ?? Infinity, PAGE_RECORDS_MAX + 1);
  const [all, values] = from(reads.map((read, n) => [n, Math.min(2 ** 31, endOf(read))]));
  const keyed = keyJobsOf(table, reads);
  const sql = `${SELECT_BY_KEYS} n, position, length(record) as size ${all} ${keyed.sql}
order by n, position limit ${keyed.count + PAGE_RECORDS_MAX + 1}`;
  const sizes = (await table.query(sql, [...values, ...keyed.values])).rows;
  const withoutKeyJobs = reads.map(() => false);
  for (const row of sizes.slice(0, keyed.count)) withoutKeyJobs[Number(row['position'])] = Number(row['size']) === 0;
  const ends = new Map<number, number>();
  let [sizeBytes, cut] = [0, undefined as number | undefined];
  for (const { n, position, size } of sizes.slice(keyed.count)) {
    if (sizeBytes < PAGE_MAX_BYTES) ends.set(Number(n), Number(position) + 1);
    else cut ??= Number(n);
    sizeBytes += Number(size);
  }
  if (ends.size === 0) return { ...pageOf(reads, []), withoutKeyJobs };
  // The records are sorted here, because the server's sort buffer may be smaller than a single record.
  const [page, pageValues] = from([...ends]);
  const { rows } = await table.query(`${SELECT_BY_KEYS} n, position, record ${page} ${ALL}`, pageValues);
  const sorted = rows.toSorted(
    (a, b) => Number(a['n']) - Number(b['n']) || Number(a['position']) - Number(b['position']),
  );
  const found = sorted.map(({ n, record }): [number, string | undefined] => [Number(n), String(record)]);
  return { ...pageOf(reads, cut === undefined ? found : [...found, [cut, undefined]]), withoutKeyJobs };
}

/**
 * Journals and inboxes in MySQL. Their records share one table, and a foreign key deletes them with their job.
 *
 * No statement can both insert a message and change its job. So the message goes first, and the job's `progress` is
 * then raised to the length of the inbox, which also wakes the job. Only then is the message acknowledged.
 */
import type { InboxWrite, JournalPage, JournalRead, JournalWrite } from '../../../ports/journal-store.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { PAGE_MAX_BYTES, PAGE_RECORDS_MAX, pageOf } from '../../support/journal-pages.ts';
import { isDuplicateKey } from '../errors.ts';
import { ALL, BY_KEY, bytes, INSERT, microseconds, NOW, SELECT_BY_KEYS } from '../expressions.ts';
import { byId, GIVEN_MAX_BYTES, type Given, type JobTable, parametersOf, tableOf } from './job-table.ts';
import { INBOX_LENGTH, POSTED } from './transitions.ts';

const HELD = `stage = 'running' and claim_id = claim and not cancelling`;
const IS_OPEN = `stage not in ('completed', 'cancelled')`;
/** How often a post starts over because another process has taken one of its positions. */
const CONFLICTS_MAX = 50;

const claimsOf = (writes: readonly JournalWrite[]): Given => ({
  by: 'id',
  columns: ['claim'],
  rows: writes.map(({ id, claimId }) => [id, claimId]),
});

/** The locking read keeps the claim from passing to a worker that would read the journal before this commits. */
function insert(
  table: JobTable,
  writes: readonly JournalWrite[],
  onDuplicate: string,
): Promise<{ readonly count: number }> {
  // A single record is a constant, which unlike a value of `given` may have any size.
  const constant = writes.length === 1 ? [bytes(writes[0]!.record)] : [];
  const rows = writes.map(({ id, claimId, position, record }) => [
    id,
    claimId,
    position,
    writes.length === 1 ? '' : record,
  ]);
  const given: Given = { by: 'id', columns: ['claim', 'new_position', 'new_record'], rows };
  const sql = `${INSERT} into ${table.tables.queueList} (job, list, position, record)
select id, 'journal', new_position, ${writes.length === 1 ? '?' : 'new_record'} from ${table.joined(given)} and ${HELD} for update ${onDuplicate}`;
  return table.query(sql, [...constant, ...table.parameters(given)]);
}

/** A job that is appending is often locked, and `extend` skips locked jobs. So this renews a claim that needs it. */
export async function append(
  table: JobTable,
  writes: readonly JournalWrite[],
  ttlMs: number,
): Promise<(number | undefined)[]> {
  const isLarge = ({ record }: JournalWrite): boolean => Buffer.byteLength(record) > GIVEN_MAX_BYTES;
  for (const part of [writes.filter((write) => !isLarge(write)), ...writes.filter(isLarge).map((write) => [write])])
    if (part.length > 0) await insert(table, part, 'on duplicate key update position = position');
  // A claim never returns, so a job that is still held was held during the insert.
  const given = claimsOf(writes);
  const { rows } = await table.query(
    `${SELECT_BY_KEYS} id, ${INBOX_LENGTH} as inbox, crashes > 0 or due_at < ${NOW} + ${microseconds(ttlMs / 2)} as is_due
from ${table.joined(given)} and ${HELD} ${ALL}`,
    table.parameters(given),
  );
  const held = new Map(rows.map((row) => [String(row['id']), row]));
  const due = writes.filter(({ id }) => Number(held.get(id)?.['is_due']) === 1);
  const renewed = { crashes: '0', due_at: `greatest(due_at, ${NOW} + ${microseconds(ttlMs)})` };
  await table.update({ given: claimsOf(due), where: HELD }, renewed);
  return writes.map(({ id }) => (held.has(id) ? Number(held.get(id)!['inbox']) : undefined));
}

export async function appendWithin(table: JobTable, write: JournalWrite): Promise<boolean> {
  try {
    if ((await insert(table, [write], '')).count === 0) return false;
  } catch (error) {
    if (isDuplicateKey(error)) return false;
    throw error;
  }
  await table.update({ given: claimsOf([write]), where: `${HELD} and crashes > 0` }, { crashes: '0' });
  return true;
}

export async function post(table: JobTable, writes: readonly InboxWrite[]): Promise<boolean[]> {
  const positions = await insertMessages(table, writes);
  const rows = writes.flatMap(({ id, isUrgent }) =>
    positions.has(id) ? [[id, positions.get(id)! + 1, Number(isUrgent)]] : [],
  );
  await table.update({ given: { by: 'id', columns: ['new_length', 'is_urgent'], rows }, where: IS_OPEN }, POSTED);
  return writes.map(({ id }) => positions.has(id));
}

/** Returns the position of the message of each job that can receive one. */
async function insertMessages(table: JobTable, writes: readonly InboxWrite[]): Promise<Map<string, number>> {
  const { queueList } = table.tables;
  const given = byId(writes.map(({ id }) => id));
  const last = `(select position from ${queueList} ${BY_KEY} where job = id and list = 'inbox' order by position desc limit 1)`;
  for (let conflicts = 0; conflicts < CONFLICTS_MAX; conflicts++) {
    const sql = `${SELECT_BY_KEYS} id, ifnull(${last} + 1, 0) as free from ${table.joined(given)} and ${IS_OPEN} ${ALL}`;
    const found = (await table.query(sql, table.parameters(given))).rows;
    const positions = new Map(found.map((row) => [String(row['id']), Number(row['free'])]));
    const rows = writes.flatMap(({ id, record }) =>
      positions.has(id) ? [[bytes(id), 'inbox', positions.get(id), bytes(record)]] : [],
    );
    try {
      if (rows.length > 0)
        await table.query(`${INSERT} into ${queueList} (job, list, position, record) values ?`, [rows]);
      return positions;
    } catch (error) {
      if (!isDuplicateKey(error)) throw error;
    }
  }
  throw new EngineError('unavailable', 'MySQL: other processes keep writing to the same inbox', {
    reason: 'overloaded',
  });
}

/** It reads the sizes first, so that the records of a page are bounded. */
export async function load(table: JobTable, reads: readonly JournalRead[]): Promise<JournalPage> {
  const from = (wanted: readonly (readonly [number, number])[]): [string, unknown[]] => {
    const rows = wanted.map(([n, end]) => [reads[n]!.id, n, reads[n]!.list, reads[n]!.from, end]);
    const given: Given = { by: 'id', columns: ['n', 'wanted_list', 'from_position', 'to_position'], rows };
    const on = 'job = wanted and list = wanted_list and position >= from_position and position < to_position';
    return [`from ${tableOf(given)} straight_join ${table.tables.queueList} ${BY_KEY} on ${on}`, parametersOf(given)];
  };
  const [all, values] = from(reads.map((read, n) => [n, Math.min(2 ** 31, read.from + PAGE_RECORDS_MAX + 1)]));
  const sql = `${SELECT_BY_KEYS} n, position, length(record) as size ${all} order by n, position limit ${PAGE_RECORDS_MAX + 1}`;
  const ends = new Map<number, number>();
  let [sizeBytes, cut] = [0, undefined as number | undefined];
  for (const { n, position, size } of (await table.query(sql, values)).rows) {
    if (sizeBytes < PAGE_MAX_BYTES) ends.set(Number(n), Number(position) + 1);
    else cut ??= Number(n);
    sizeBytes += Number(size);
  }
  if (ends.size === 0) return pageOf(reads, []);
  // The server would sort the records in a buffer that may be smaller than one of them.
  const [page, pageValues] = from([...ends]);
  const { rows } = await table.query(`${SELECT_BY_KEYS} n, position, record ${page} ${ALL}`, pageValues);
  const sorted = rows.toSorted(
    (a, b) => Number(a['n']) - Number(b['n']) || Number(a['position']) - Number(b['position']),
  );
  const found = sorted.map(({ n, record }): [number, string | undefined] => [Number(n), String(record)]);
  return pageOf(reads, cut === undefined ? found : [...found, [cut, undefined]]);
}

/**
 * Posts messages to the inboxes of jobs. In MySQL, one statement cannot both insert a message and update its job. So
 * the first statement inserts the message while it locks the job. A second statement acknowledges the message: it
 * raises the job's column `inbox` to the new length, and wakes the job. Only then does the write count as stored.
 */

import type { JobCondition } from '../../../ports/job-condition.ts';
import type { InboxResult, InboxWrite } from '../../../ports/journal-store.ts';
import { inboxResultOf, isStored } from '../../support/queues/inbox-results.ts';
import type { JobStage } from '../../support/queues/queue-stages.ts';
import { type Result, type Row, returnedId } from '../client.ts';
import { isDuplicateKey } from '../errors.ts';
import { ALL, BY_KEY, bytes, INSERT, SELECT_BY_KEYS } from '../expressions.ts';
import { meeting } from './condition.ts';
import { byId, type Given, type JobTable } from './job-table.ts';
import { HAS_STOPPED, inboxEnd, inParts, isLarge, recordAt } from './journals.ts';
import { POSTED } from './transitions.ts';

const ACCEPTS = `(is_late or (stage not in ('completed', 'cancelled') and not (inbox_closed and has_signals)))`;

/**
 * A write that its inbox accepts. `position` is the position of its record. `signalCount` and `signalBytes` are the
 * inbox's totals, including this write.
 */
interface Planned extends InboxWrite {
  readonly position: number;
  readonly signalCount: number;
  readonly signalBytes: number;
  /**
   * True if the write comes from `insertNext`, which does not read the inbox's totals. `signalCount` and `signalBytes`
   * then cover only this write, and `acknowledge` adds them to the totals.
   */
  readonly isNext?: true;
}

export async function post(
  table: JobTable,
  writes: readonly InboxWrite[],
  condition?: JobCondition,
): Promise<InboxResult[]> {
  const next = writes.length === 1 && condition === undefined ? await insertNext(table, writes[0]!) : undefined;
  if (next !== undefined) return [(await acknowledge(table, [next])).length > 0 ? 'stored' : 'locked'];
  const found = await readInboxes(table, writes, meeting('true', condition));
  const results = new Map<string, InboxResult>();
  const planned: Planned[] = [];
  for (const write of writes) {
    const row = found.get(write.id);
    const state = row && {
      stage: String(row['stage']) as JobStage,
      isClosed: Number(row['is_closed']) === 1,
      signals: Number(row['signals']) - Number(row['dropped_count']),
      signalBytes: Number(row['size']) - Number(row['dropped_size']),
    };
    const result = inboxResultOf(state, write);
    results.set(write.id, result);
    if (state === undefined || !isStored(result)) continue;
    const signalCount = Number(row!['signals']) + (write.signals?.count ?? 0);
    const signalBytes = Number(row!['size']) + (write.signals?.sizeBytes ?? 0);
    planned.push({ ...write, position: Number(row!['free']), signalCount, signalBytes });
  }
  const inserted: Planned[] = [];
  for (const part of inParts(planned, ({ record }) => isLarge(record)))
    inserted.push(...(await insertMessages(table, part, meeting(ACCEPTS, condition))));
  const acknowledged = new Set(await acknowledge(table, inserted));
  for (const write of planned) if (!acknowledged.has(write)) results.set(write.id, 'locked');
  return writes.map(({ id }) => results.get(id)!);
}

/**
 * Inserts a single message at the end of its inbox, without reading the inbox first. It takes only one message, because
 * an insert can return only one position.
 *
 * The insert succeeds if the job is unfinished and unlocked, its inbox accepts the message, and all earlier messages
 * are acknowledged. Otherwise nothing is stored, and the result is undefined.
 */
async function insertNext(table: JobTable, write: InboxWrite): Promise<Planned | undefined> {
  const { count = 0, sizeBytes = 0, countMax = 0, sizeMaxBytes = 0 } = write.signals ?? {};
  const hasRoom = `not inbox_closed and signal_count - dropped_count <= ${countMax - count}
and signal_bytes - dropped_size <= ${sizeMaxBytes - sizeBytes}`;
  const where = `not ${HAS_STOPPED} and ${write.signals === undefined ? 'true' : hasRoom}`;
  const inserted = await insert(table, byId([write.id]), 'last_insert_id(inbox + 1) - 1', where, write.record);
  if (inserted.count === 0) return undefined;
  const position = Number(returnedId(inserted.id, table.tables.queueList)) - 1;
  return { ...write, position, signalCount: count, signalBytes: sizeBytes, isNext: true };
}

/**
 * Inserts messages into the inboxes of the `given` jobs, and skips locked jobs. If any of the inboxes already has a
 * record at the new message's position, nothing is inserted.
 *
 * @param record The message, if there is only one. Otherwise the messages are in the column `new_record` of `given`.
 */
async function insert(
  table: JobTable,
  given: Given,
  position: string,
  where: string,
  record: string | undefined,
): Promise<Pick<Result, 'count' | 'id'>> {
  const sql = `${INSERT} into ${table.tables.queueList} (job, list, position, record)
select id, 'inbox', ${position}, ${record === undefined ? 'new_record' : '?'} from ${table.joined(given)} and ${where}
for update skip locked`;
  try {
    return await table.query(sql, [...(record === undefined ? [] : [bytes(record)]), ...table.parameters(given)]);
  } catch (error) {
    if (isDuplicateKey(error)) return { count: 0, id: 0n };
    throw error;
  }
}

/**
 * Reads the state of the inboxes of `writes`, by job id. The signal totals in a job's row omit messages that are
 * inserted but not acknowledged yet. Those messages are added here, as if all of them were signals.
 */
async function readInboxes(table: JobTable, writes: readonly InboxWrite[], where: string): Promise<Map<string, Row>> {
  const given = byId(writes.map(({ id }) => id));
  const pending = (total: string): string =>
    `(select ${total} from ${table.tables.queueList} ${BY_KEY} where job = id and list = 'inbox' and position >= inbox)`;
  const end = inboxEnd(table);
  const sql = `${SELECT_BY_KEYS} id, stage, inbox_closed + 0 as is_closed, ${end} as free,
signal_count + ${end} - inbox as signals, dropped_count, dropped_size,
signal_bytes + if(${end} > inbox, ${pending('sum(length(record))')}, 0) as size from ${table.joined(given)} and ${where} ${ALL}`;
  return new Map((await table.query(sql, table.parameters(given))).rows.map((row) => [String(row['id']), row]));
}

/**
 * Inserts messages, and returns the writes that were stored. The jobs of the others are locked, or have changed since
 * they were read.
 */
async function insertMessages(table: JobTable, writes: readonly Planned[], where: string): Promise<readonly Planned[]> {
  const only = writes.length === 1 ? writes[0] : undefined;
  const rows = writes.map(({ id, position, record, signals }) => [
    id,
    position,
    Number(signals !== undefined),
    Number(signals?.isLate === true),
    only ? '' : record,
  ]);
  const given: Given = { by: 'id', columns: ['new_position', 'has_signals', 'is_late', 'new_record'], rows };
  const { count } = await insert(table, given, 'new_position', where, only?.record);
  if (count === 0 || count === writes.length) return writes.slice(0, count);
  return matching(
    table,
    writes,
    given,
    `${recordAt(table, 'stored_record.record', 'inbox', 'new_position')} = new_record`,
  );
}

/**
 * Acknowledges inserted messages: raises each job's column `inbox` to include its message, updates its signal totals,
 * and wakes the job if needed. Returns the writes that succeeded. A first statement skips locked jobs. Each skipped job
 * then gets its own statement, which waits for the lock.
 */
async function acknowledge(table: JobTable, writes: readonly Planned[]): Promise<readonly Planned[]> {
  const givenOf = (some: readonly Planned[]): Given => ({
    by: 'id',
    columns: ['new_length', 'is_urgent', 'new_count', 'new_bytes', 'is_next'],
    rows: some.map((each) => [
      each.id,
      each.position + 1,
      Number(each.isUrgent),
      each.signalCount,
      each.signalBytes,
      Number(each.isNext === true),
    ]),
  });
  // SQL for the new value of a signal total in the job's row. Each message must count only once. The sender of a later
  // message may already have acknowledged this message too. In that case, `inbox` has reached `new_length`, and the
  // total already includes this message.
  const total = (column: string, value: string): string =>
    `if(is_next, ${column} + if(inbox < new_length, ${value}, 0), greatest(${column}, ${value}))`;
  const set = {
    ...POSTED,
    signal_count: total('signal_count', 'new_count'),
    signal_bytes: total('signal_bytes', 'new_bytes'),
  };
  const given = givenOf(writes);
  if ((await table.update({ given, where: 'true', skipsLocked: true }, set)) === writes.length) return writes;
  const skipped = await matching(table, writes, given, `inbox < new_length`);
  const waits = await Promise.allSettled(
    skipped.map((each) => table.update({ given: givenOf([each]), where: 'true' }, set)),
  );
  const failed = new Set(skipped.filter((_, index) => waits[index]!.status === 'rejected'));
  return writes.filter((each) => !failed.has(each));
}

async function matching(table: JobTable, writes: readonly Planned[], given: Given, where: string): Promise<Planned[]> {
  const { rows } = await table.query(
    `${SELECT_BY_KEYS} id from ${table.joined(given)} and ${where} ${ALL}`,
    table.parameters(given),
  );
  const ids = new Set(rows.map(({ id }) => String(id)));
  return writes.filter(({ id }) => ids.has(id));
}

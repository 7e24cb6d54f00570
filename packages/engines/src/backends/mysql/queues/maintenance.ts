/**
 * Maintenance of a queue: ends expired claims, promotes delayed jobs, assigns slots and deletes old jobs. Only this
 * file assigns the slots of keys.
 */

import type { JobCondition } from '../../../ports/job-condition.ts';
import type { EndedJobState, FinishedJobState, QueueRetention } from '../../../ports/queue-store.ts';
import { DELETED_ROWS_MAX, MAINTAIN_MAX } from '../../support/queues/queue-limits.ts';
import { ENDED_STATES, hasEnded, type JobStage, retentionOf } from '../../support/queues/queue-stages.ts';
import type { Row } from '../client.ts';
import { ALL, bytes, microseconds, NOW, SELECT_BY_KEYS } from '../expressions.ts';
import { meeting } from './condition.ts';
import { byId, bySeq, type Given, type JobTable, type Selection } from './job-table.ts';
import { endOf } from './journals.ts';
import { EXPIRED, GIVEN_SLOT, HAS_SLOT, IN_LINE, ONLY_ID, PROMOTED, SLOT_FREED } from './transitions.ts';

/** The most hints that one call of `maintain` handles, and the most jobs to which it assigns a slot. */
const HINTS_MAX = 500;
const ASSIGNMENTS_MAX = 2000;

const HAS_ENDED = `stage in (${ENDED_STATES.map((state) => `'${state}'`)})`;
const HINT = 'seq, job_key, turn, concat(hint) as seen';

/** The column `records`: an upper bound for the journal, inbox and output records that are deleted with a job. */
const records = (table: JobTable): string =>
  `if(phase is null, 0, inbox + ${endOf(table, 'journal')} + ${endOf(table, 'output')}) as records`;

/**
 * Returns as many rows from the start of `rows` as one call may delete. Deleting a job also deletes its journal, inbox
 * and output records, which the column `records` counts. The result ends with the row at which their total reaches
 * `DELETED_ROWS_MAX`.
 */
function affordable(rows: readonly Row[]): readonly Row[] {
  let left = DELETED_ROWS_MAX;
  return rows.filter((row) => {
    const isTaken = left > 0;
    left -= Number(row['records']);
    return isTaken;
  });
}

/**
 * Ends expired claims, promotes due jobs, assigns slots and deletes old jobs, each up to a limit. Returns true if old
 * jobs remain to be deleted.
 */
export async function maintain(table: JobTable, retention: QueueRetention): Promise<boolean> {
  const isDue = (stage: JobStage): string =>
    `due_at <= ${NOW} - ${microseconds(hasEnded(stage) ? retentionOf(stage, retention).ms : 0)}`;
  const parts = (['running', 'delayed', ...ENDED_STATES] as const).map(
    (stage) =>
      `(select stage, seq, ${hasEnded(stage) ? records(table) : '0 as records'} from ${table.inStage(stage)} and ${isDue(stage)} order by due_at limit ${MAINTAIN_MAX})`,
  );
  const found = await table.query(`${parts.join(' union all ')} ${ALL}`, Array(parts.length).fill(table.queue));
  const rows = affordable(found.rows);
  let isCut = rows.length < found.rows.length;
  const due = (stage: JobStage, condition: string = 'true'): Selection => ({
    given: bySeq(rows.filter((row) => String(row['stage']) === stage).map(({ seq }) => Number(seq))),
    where: `stage = '${stage}' and ${isDue(stage)} and ${condition}`,
    skipsLocked: true,
  });
  await table.update(due('running'), EXPIRED);
  await table.update(due('delayed'), PROMOTED);
  await table.update(due('dead', 'turn is not null'), SLOT_FREED);
  const hints = await table.query(
    `select ${HINT} from ${table.tables.queueJob} force index (by_hint) where queue = ? and hint is not null order by hint limit ${HINTS_MAX}`,
    [table.queue],
  );
  await assignSlots(table, hints.rows);
  let deleted = 0;
  for (const state of ENDED_STATES) {
    const keepsIds = state === 'completed' && retention.keepIdsMs !== undefined;
    deleted += await remove(table, due(state), keepsIds);
    const { max } = retentionOf(state, retention);
    if (max === undefined) continue;
    const excess = `select ${HINT}, ${records(table)} from ${table.inStage(state)} order by due_at desc, seq desc limit ${max}, ${MAINTAIN_MAX}`;
    const beyond = (await table.query(excess, [table.queue])).rows;
    const taken = affordable(beyond);
    isCut ||= taken.length < beyond.length;
    deleted += await deleteRows(table, taken, `stage = '${state}'`, keepsIds);
  }
  return deleted >= MAINTAIN_MAX || (isCut && deleted > 0);
}

export async function purge(table: JobTable, state: EndedJobState, limit: number): Promise<number> {
  const sql = `select ${HINT}, ${records(table)} from ${table.inStage(state)} order by due_at, seq limit ?`;
  return deleteRows(table, affordable((await table.query(sql, [table.queue, limit])).rows), `stage = '${state}'`);
}

export async function deleteFinished(
  table: JobTable,
  ids: readonly string[],
  state?: FinishedJobState,
  condition?: JobCondition,
): Promise<number> {
  if (ids.length === 0) return 0;
  const where = meeting(state === undefined ? HAS_ENDED : `stage = '${state}'`, condition);
  const given = byId(ids);
  const sql = `${SELECT_BY_KEYS} ${HINT} from ${table.joined(given)} and ${where} ${ALL}`;
  return deleteRows(table, (await table.query(sql, table.parameters(given))).rows, where);
}

/**
 * Deletes the jobs of `rows` that meet `where`. A job's column `hint` asks for the slots of its key to be reassigned,
 * and would be lost with the row. So this first frees the slots that these jobs have, and handles their hints.
 */
async function deleteRows(
  table: JobTable,
  rows: readonly Row[],
  where: string,
  keepsIds: boolean = false,
): Promise<number> {
  const seqsOf = (some: readonly Row[]): Given => bySeq(some.map(({ seq }) => Number(seq)));
  const hints = rows.filter(({ seen, turn }) => seen !== null && turn === null);
  const holders = seqsOf(rows.filter(({ turn }) => turn !== null));
  if ((await table.update({ given: holders, where: `stage = 'dead'`, skipsLocked: true }, SLOT_FREED)) > 0) {
    const sql = `${SELECT_BY_KEYS} ${HINT} from ${table.joined(holders)} and hint is not null ${ALL}`;
    hints.push(...(await table.query(sql, table.parameters(holders))).rows);
  }
  await assignSlots(table, hints);
  return remove(table, { given: seqsOf(rows), where, skipsLocked: true }, keepsIds);
}

/**
 * Deletes the selected jobs, except those that have a hint, a slot or a place in a key's line. With `keepsIds`, a named
 * job expires instead: its row stays without its data, so that its id remains used.
 */
async function remove(table: JobTable, selection: Selection, keepsIds: boolean): Promise<number> {
  const only = (condition: string): Selection => ({
    ...selection,
    where: `${selection.where} and hint is null and turn is null and ${condition}`,
  });
  const deleted = await table.delete(only(keepsIds ? 'not named' : 'true'));
  if (!keepsIds || deleted === selection.given.rows.length) return deleted;
  return deleted + (await table.update(only('named'), ONLY_ID));
}

/**
 * Assigns the free slots of the keys in `hints` to waiting jobs, and clears those hints. If any of these jobs does not
 * get its slot, only the hints of keys that had nothing to assign are cleared.
 *
 * The update that assigns the slots also advances the queue's epoch. It applies only if the epoch has not changed since
 * before the used slots were counted. So concurrent calls cannot assign the same slot.
 */
async function assignSlots(table: JobTable, hints: readonly Row[]): Promise<void> {
  if (hints.length === 0) return;
  const epoch = await table.currentEpoch();
  const lines = await nextInLines(table, [...new Set(hints.map((row) => String(row['job_key'])))]);
  const seqs = [...lines.values()].flat();
  const next = { given: bySeq(seqs.slice(0, ASSIGNMENTS_MAX)), where: `turn = ${IN_LINE}`, skipsLocked: true };
  const isComplete = seqs.length === 0 || (await table.updateInEpoch(epoch, next, GIVEN_SLOT)) === seqs.length;
  const done = hints.filter((row) => isComplete || !lines.has(String(row['job_key'])));
  const rows = done.map(({ seq, seen }) => [Number(seq), Number(String(seen))]);
  const given = { by: 'seq', columns: ['seen'], rows } as const;
  await table.update({ given, where: 'hint = seen', skipsLocked: true }, { hint: 'null' });
}

/**
 * Returns a map from each key to the `seq` numbers of the jobs that should get the key's free slots. A key is omitted
 * if it has no such job.
 */
async function nextInLines(table: JobTable, keys: readonly string[]): Promise<Map<string, number[]>> {
  const { query, tables, queue } = table;
  const ofKeys = (index: string): string =>
    `${tables.queueJob} force index (${index}) where queue = ? and job_key in (?)`;
  const slots = await query(
    `select job_key, count(*) as used from ${ofKeys('by_key')} and turn = ${HAS_SLOT} group by job_key ${ALL}`,
    [queue, keys.map(bytes)],
  );
  const used = new Map(slots.rows.map((row) => [String(row['job_key']), Number(row['used'])]));
  const free = (row: Row): number => Number(row['key_slots']) - (used.get(String(row['job_key'])) ?? 0);
  const first = async (
    counts: readonly (readonly [string, number])[],
    index: string,
    order: string,
  ): Promise<readonly Row[]> => {
    if (counts.length === 0) return [];
    const parts = counts.map(
      ([, count]) =>
        `(select seq, job_key, key_slots, priority from ${ofKeys(index)} and turn = ${IN_LINE} order by ${order} limit ${count})`,
    );
    const values = counts.flatMap(([key]) => [queue, bytes(key)]);
    return (await query(`select * from (${parts.join(' union all ')}) found order by ${order} ${ALL}`, values)).rows;
  };
  const heads = (
    await first(
      keys.map((key) => [key, 1]),
      'by_key',
      'seq',
    )
  ).filter((head) => free(head) > 0);
  const isOrdered = (head: Row): boolean => Number(head['key_slots']) === 1;
  const wide = heads.filter((head) => !isOrdered(head)).map((head) => [String(head['job_key']), free(head)] as const);
  const byPriority = await first(wide, 'by_line', 'priority desc, seq');
  const lines = new Map<string, number[]>();
  const full = new Set<string>();
  for (const row of [...heads.filter(isOrdered), ...byPriority]) {
    const key = String(row['job_key']);
    const line = lines.get(key) ?? [];
    if (free(row) <= line.length) full.add(key);
    if (!full.has(key)) lines.set(key, [...line, Number(row['seq'])]);
  }
  return lines;
}

/** The work that becomes due by itself. Only this file gives a job a slot of its key. */
import type { FinishedJobState, QueueRetention } from '../../../ports/queue-store.ts';
import { MAINTAIN_MAX } from '../../support/queue-limits.ts';
import type { JobStage } from '../../support/queue-stages.ts';
import type { Row } from '../client.ts';
import { ALL, bytes, INSERT, microseconds, NOW, withoutSafeUpdates } from '../expressions.ts';
import { bySeq, fromPicked, type JobTable, type Selection } from './job-table.ts';
import { EXPIRED, GIVEN_SLOT, HAS_SLOT, IN_LINE, PROMOTED } from './transitions.ts';

/** The most hints in one step, and the most jobs that it gives a slot. */
const HINTS_MAX = 500;
const ASSIGNMENTS_MAX = 2000;

const HINT = 'seq, job_key, concat(hint) as seen';

/** Returns whether old jobs remain. */
export async function maintain(table: JobTable, { keepMs, keepDeadMs }: QueueRetention): Promise<boolean> {
  const ages: Partial<Record<JobStage, number>> = {
    running: 0,
    delayed: 0,
    completed: keepMs,
    cancelled: keepMs,
    dead: keepDeadMs,
  };
  const isDue = (stage: JobStage): string => `due_at <= ${NOW} - ${microseconds(ages[stage]!)}`;
  const parts = (Object.keys(ages) as JobStage[]).map(
    (stage) =>
      `(select stage, seq from ${table.inStage(stage)} and ${isDue(stage)} order by due_at limit ${MAINTAIN_MAX})`,
  );
  const { rows } = await table.query(`${parts.join(' union all ')} ${ALL}`, Array(parts.length).fill(table.queue));
  const due = (stage: JobStage, condition: string = 'true'): Selection => ({
    given: bySeq(rows.filter((row) => String(row['stage']) === stage).map(({ seq }) => Number(seq))),
    where: `stage = '${stage}' and ${isDue(stage)} and ${condition}`,
    skipsLocked: true,
  });
  await table.update(due('running'), EXPIRED);
  await table.update(due('delayed'), PROMOTED);
  const hints = await table.query(
    `select ${HINT} from ${table.tables.queueJob} force index (by_hint) where queue = ? and hint is not null order by hint limit ${HINTS_MAX}`,
    [table.queue],
  );
  await assignSlots(table, hints.rows);
  let deleted = 0;
  for (const state of ['completed', 'cancelled', 'dead'] as const)
    deleted += await table.delete(due(state, 'hint is null'));
  return deleted >= MAINTAIN_MAX;
}

export async function purge(table: JobTable, state: FinishedJobState, limit: number): Promise<number> {
  const { rows } = await table.query(`select ${HINT} from ${table.inStage(state)} order by due_at, seq limit ?`, [
    table.queue,
    limit,
  ]);
  await assignSlots(
    table,
    rows.filter(({ seen }) => seen !== null),
  );
  const given = bySeq(rows.map(({ seq }) => Number(seq)));
  return table.delete({ given, where: `stage = '${state}' and hint is null`, skipsLocked: true });
}

/**
 * Slots are assigned only if the epoch is unchanged since before they were counted, so the count is never too low. A
 * key keeps its hints unless all its free slots were assigned.
 */
async function assignSlots(table: JobTable, hints: readonly Row[]): Promise<void> {
  if (hints.length === 0) return;
  const epoch = await currentEpoch(table);
  const lines = await nextInLines(table, [...new Set(hints.map((row) => String(row['job_key'])))]);
  const seqs = [...lines.values()].flat();
  const isComplete = seqs.length === 0 || (await assign(table, epoch, seqs.slice(0, ASSIGNMENTS_MAX))) === seqs.length;
  const done = hints.filter((row) => isComplete || !lines.has(String(row['job_key'])));
  const rows = done.map(({ seq, seen }) => [Number(seq), Number(String(seen))]);
  const given = { by: 'seq', columns: ['seen'], rows } as const;
  await table.update({ given, where: 'hint = seen', skipsLocked: true }, { hint: 'null' });
}

async function currentEpoch({ query, tables, queue }: JobTable): Promise<number> {
  const [row] = (await query(`select epoch from ${tables.queue} where name = ? limit 1`, [queue])).rows;
  if (row === undefined) await query(`${INSERT} ignore into ${tables.queue} (name) values (?)`, [queue]);
  return Number(row?.['epoch'] ?? 0);
}

/** Returns the jobs that get the free slots, for each key that has some. */
async function nextInLines(table: JobTable, keys: readonly string[]): Promise<Map<string, number[]>> {
  const { query, tables, queue } = table;
  const ofKeys = `${tables.queueJob} force index (by_key) where queue = ? and job_key in (?)`;
  const slots = await query(
    `select job_key, count(*) as used from ${ofKeys} and turn = ${HAS_SLOT} group by job_key ${ALL}`,
    [queue, keys.map(bytes)],
  );
  const used = new Map(slots.rows.map((row) => [String(row['job_key']), Number(row['used'])]));
  const free = (row: Row): number => Number(row['key_limit']) - (used.get(String(row['job_key'])) ?? 0);
  const first = async (counts: readonly (readonly [string, number])[]): Promise<readonly Row[]> => {
    if (counts.length === 0) return [];
    const parts = counts.map(
      ([, count]) =>
        `(select seq, job_key, key_limit from ${ofKeys} and turn = ${IN_LINE} order by seq limit ${count})`,
    );
    const values = counts.flatMap(([key]) => [queue, bytes(key)]);
    return (await query(`select * from (${parts.join(' union all ')}) found order by seq ${ALL}`, values)).rows;
  };
  const heads = await first(keys.map((key) => [key, 1]));
  const wide = heads.filter((head) => free(head) > 1).map((head) => [String(head['job_key']), free(head)] as const);
  const lines = new Map<string, number[]>();
  const full = new Set<string>();
  for (const row of [...heads.filter((head) => free(head) === 1), ...(await first(wide))]) {
    const key = String(row['job_key']);
    const line = lines.get(key) ?? [];
    if (free(row) <= line.length) full.add(key);
    if (!full.has(key)) lines.set(key, [...line, Number(row['seq'])]);
  }
  return lines;
}

/** Returns the number of jobs that got a slot. */
async function assign(table: JobTable, epoch: number, seqs: readonly number[]): Promise<number> {
  const { query, tables, queue } = table;
  const given = bySeq(seqs);
  // The queue's row is joined last. If it comes before the list, MySQL updates only the first job.
  const sql = `update (select name as seen from ${tables.queue} where name = ? and epoch = ${epoch} limit 1 for update) unchanged
straight_join ${table.picked({ given, where: `turn = ${IN_LINE}`, skipsLocked: true }, GIVEN_SLOT)}
straight_join ${tables.queue} force index (primary) on name = seen set epoch = ${epoch + 1}, ${fromPicked(GIVEN_SLOT)}`;
  return Math.max(0, (await query(withoutSafeUpdates(sql), [queue, ...table.parameters(given)])).count - 1);
}

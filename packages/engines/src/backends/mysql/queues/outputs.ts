/**
 * Appends to the outputs of jobs. Output records are stored in the same table as journal records (`queueList`). The
 * last record of an output is never dropped.
 */
import type { OutputWrite } from '../../../ports/journal-store.ts';
import { ALL, bytes, INSERT, microseconds, NOW, SELECT_BY_KEYS } from '../expressions.ts';
import type { Given, JobTable } from './job-table.ts';
import { claimsOf, dropRecords, endOf, inParts, isLarge } from './journals.ts';

const HELD = `stage = 'running' and last_claim = claim`;

interface Held {
  /** The position of the next record. */
  readonly end: number;
  readonly needsRenewal: boolean;
}

async function readHeld(table: JobTable, writes: readonly OutputWrite[], ttlMs: number): Promise<Map<string, Held>> {
  const given = claimsOf(writes);
  const sql = `${SELECT_BY_KEYS} id, ${endOf(table, 'output')} as output_end,
due_at < ${NOW} + ${microseconds(ttlMs / 2)} as is_due from ${table.joined(given)} and ${HELD} ${ALL}`;
  const { rows } = await table.query(sql, table.parameters(given));
  return new Map(
    rows.map((row) => [
      String(row['id']),
      { end: Number(row['output_end']), needsRenewal: Number(row['is_due']) === 1 },
    ]),
  );
}

/**
 * Inserts output records. It locks their jobs until the insert commits. Otherwise another worker could claim one of the
 * jobs meanwhile, and read its output without the new record.
 */
async function insert(table: JobTable, writes: readonly OutputWrite[]): Promise<number> {
  const { queueList } = table.tables;
  const only = writes.length === 1 ? writes[0] : undefined;
  const rows = writes.map(({ id, claimId, position, record }) => [id, claimId, position, only ? '' : record]);
  const given: Given = { by: 'id', columns: ['claim', 'new_position', 'new_record'], rows };
  const sql = `${INSERT} into ${queueList} (job, list, position, record)
select id, 'output', new_position, ${only ? '?' : 'new_record'} from ${table.joined(given)} and ${HELD}
for update on duplicate key update job = ${queueList}.job`;
  return (await table.query(sql, [...(only ? [bytes(only.record)] : []), ...table.parameters(given)])).count;
}

/**
 * Appends records to outputs. It also renews the claims that have less than half of `ttlMs` left. The regular renewal
 * (`extend`) may miss these claims, because it skips locked jobs, and each append locks its job.
 */
export async function appendOutput(table: JobTable, writes: readonly OutputWrite[], ttlMs: number): Promise<boolean[]> {
  const before = await readHeld(table, writes, ttlMs);
  const fresh = writes.filter(({ id, position }) => before.get(id)?.end === position);
  let count = 0;
  for (const part of inParts(fresh, ({ record }) => isLarge(record))) count += await insert(table, part);
  const held = count === fresh.length ? before : await readHeld(table, writes, ttlMs);
  const isAccepted = ({ id, position }: OutputWrite): boolean => held.has(id) && position <= before.get(id)!.end;
  const due = claimsOf(writes.filter(({ id }) => held.get(id)?.needsRenewal));
  await table.update({ given: due, where: HELD }, { due_at: `greatest(due_at, ${NOW} + ${microseconds(ttlMs)})` });
  await dropRecords(
    table,
    writes.filter(isAccepted).map(({ id, dropBefore = 0 }) => ({ id, list: 'output', before: dropBefore })),
  );
  return writes.map(isAccepted);
}

/**
 * Finds the new jobs that already exist or are duplicates, so that they are not inserted. An insert locks the row that
 * it collides with until its transaction ends. Other adds would wait for that row, and each would hold a connection.
 */

import type { NewQueueJob } from '../../../ports/queue-store.ts';
import { UsedIdsError, usedIdsAmong } from '../../../ports/used-ids.ts';
import { jobStopping } from '../../support/queues/queue-limits.ts';
import { hasEnded } from '../../support/queues/queue-stages.ts';
import type { Row } from '../client.ts';
import { isLocked } from '../errors.ts';
import { ALL, bytes, NOW, SELECT_BY_KEYS, sharedLock } from '../expressions.ts';
import { inStatements } from '../statement-size.ts';
import { byId, bySeq, type JobTable } from './job-table.ts';
import { dueAfter, dueWithin, REPLACED, scheduled } from './transitions.ts';

const twinsOf = ({ tables }: JobTable): string =>
  `${tables.queueJob} force index (by_dedupe) where dedupe_key in (?) and queue = ? and dedupe_open = 1`;

const inLists = (keys: readonly string[]): Buffer[][] => inStatements(keys.map(bytes), ({ length }) => length);

const orLocked = (error: unknown): 'locked' => {
  if (isLocked(error)) return 'locked';
  throw error;
};

/**
 * Locks and counts the unclaimed jobs that have these dedupe keys. It does not wait, and returns `'locked'` if a
 * transaction has locked or is adding one of them.
 */
export async function lockTwins(table: JobTable, keys: readonly string[]): Promise<number | 'locked'> {
  let count = 0;
  for (const list of inLists(keys)) {
    const found = await table
      .query(`select seq from ${twinsOf(table)} ${ALL} for update nowait`, [list, table.queue])
      .catch(orLocked);
    if (found === 'locked') return found;
    count += found.count;
  }
  return count;
}

/** Whether an insert of these jobs would wait for a transaction. Call it outside transactions. */
export async function wouldWait(table: JobTable, jobs: readonly NewQueueJob[]): Promise<boolean> {
  if (
    (await lockTwins(
      table,
      jobs.flatMap(({ dedupeKey }) => dedupeKey ?? []),
    )) === 'locked'
  )
    return true;
  return (await lockNamed(table, jobs)) === 'locked';
}

/**
 * Locks and counts the existing jobs that have the id of a named job in `jobs`. It does not wait, and returns
 * `'locked'` if a transaction has locked or is adding one of them.
 */
export async function lockNamed(table: JobTable, jobs: readonly NewQueueJob[]): Promise<number | 'locked'> {
  const ids = jobs.filter(({ isNamed }) => isNamed).map(({ id }) => bytes(id));
  const sql = `select seq from ${table.tables.queueJob} force index (by_id) where id in (?) ${ALL} for update nowait`;
  return ids.length === 0 ? 0 : table.query(sql, [ids]).then(({ count }) => count, orLocked);
}

async function readIds(
  table: JobTable,
  from: JobTable,
  ids: readonly string[],
  lock: string = '',
): Promise<readonly Row[]> {
  if (ids.length === 0) return [];
  const given = byId(ids);
  const sql = `${SELECT_BY_KEYS} id, stage, fingerprint, cancelling + 0 as is_cancelling from ${table.joined(given)} ${ALL} ${lock}`;
  return (await from.query(sql, table.parameters(given))).rows;
}

function refuseUsed(jobs: readonly NewQueueJob[], rows: readonly Row[], mayHaveAdded: boolean = false): void {
  const stored = new Map(rows.map(({ id, fingerprint }) => [String(id), fingerprint?.toString()]));
  const used = usedIdsAmong(jobs, (id) => stored.get(id));
  if (used !== undefined) throw new UsedIdsError(used, mayHaveAdded);
}

/**
 * Throws a `UsedIdsError` if the id of one of `jobs` is stored with a different fingerprint. Call it after an insert
 * has failed. It uses a locking read, and so also finds jobs that were too new for `findExisting` to see.
 */
export async function explainFailedInsert(
  table: JobTable,
  jobs: readonly NewQueueJob[],
  mayHaveAdded: boolean,
): Promise<void> {
  const ids = jobs.filter(({ fingerprint }) => fingerprint !== undefined).map(({ id }) => id);
  refuseUsed(jobs, await readIds(table, table, ids, sharedLock(true)), mayHaveAdded);
}

/**
 * Returns the chosen ids among `jobs` that existing jobs already use. If the new job has `replacesCancelled` and the
 * existing job is cancelled, the id is freed for the new job and is not returned. Throws if a job to replace has been
 * asked to stop but is still running, or if an existing job has a different fingerprint.
 */
async function takenIds(
  table: JobTable,
  jobs: readonly NewQueueJob[],
  outside: JobTable | undefined,
): Promise<string[]> {
  const read = (from: JobTable, ids: readonly string[], lock?: string) => readIds(table, from, ids, lock);
  const idsOf = (rows: readonly Row[]): string[] => rows.map(({ id }) => String(id));
  const replacing = new Set(jobs.filter((job) => job.replacesCancelled).map(({ id }) => id));
  const found = await read(
    table,
    jobs.filter(({ isNamed }) => isNamed).map(({ id }) => id),
  );
  const former = found.filter(({ id }) => replacing.has(String(id)));
  const unfinished = former.filter(({ stage }) => !hasEnded(String(stage)));
  // A transaction's snapshot may show a job as unfinished although it has been cancelled since. So read these jobs
  // again on another connection (`outside`). If no connection is free, use a locking read in the transaction instead.
  // The jobs then stay locked until the transaction commits.
  const current =
    outside === undefined
      ? unfinished
      : await read(outside, idsOf(unfinished)).catch(() => read(table, idsOf(unfinished), sharedLock(true)));
  if (current.some((row) => String(row['stage']) === 'running' && Number(row['is_cancelling']) === 1))
    throw jobStopping();
  const cancelled = idsOf([...former, ...current].filter(({ stage }) => String(stage) === 'cancelled'));
  const existing = new Set(idsOf(current));
  const free = new Set([...cancelled, ...idsOf(unfinished).filter((id) => !existing.has(id))]);
  const taken = found.filter(({ id }) => !free.has(String(id)));
  refuseUsed(jobs, taken);
  await table.update({ given: byId(cancelled), where: `stage = 'cancelled'` }, REPLACED);
  return idsOf(taken);
}

/**
 * Finds the new jobs that need no insert, because their id or their dedupe key already exists. It does not look up the
 * dedupe keys of debounced jobs. Returns a map from the id of each such job to the id of the existing job.
 *
 * @param outside A table on another connection. Pass it if `table` is in a transaction, to see changes made after the
 * snapshot. Jobs that are found by dedupe key then get a shared lock, so that they cannot start before the commit.
 */
export async function findExisting(
  table: JobTable,
  jobs: readonly NewQueueJob[],
  outside?: JobTable,
): Promise<Map<string, string>> {
  const kept = new Map((await takenIds(table, jobs, outside)).map((id) => [id, id]));
  const plain = new Map(
    jobs.flatMap(({ id, dedupeKey, replaces }) =>
      dedupeKey === undefined || replaces || kept.has(id) ? [] : [[dedupeKey, id]],
    ),
  );
  for (const list of inLists([...plain.keys()])) {
    let { rows } = await table.query(`select seq, id, dedupe_key from ${twinsOf(table)} ${ALL}`, [list, table.queue]);
    if (outside !== undefined && rows.length > 0) {
      // A job in `rows` may have been claimed since the transaction's snapshot. A locking read sees its current state.
      const twins = bySeq(rows.map(({ seq }) => Number(seq)));
      const sql = `${SELECT_BY_KEYS} id, dedupe_key from ${table.joined(twins)} and dedupe_open = 1 ${ALL} ${sharedLock(true)}`;
      ({ rows } = await table.query(sql, table.parameters(twins)));
    }
    for (const row of rows) kept.set(plain.get(String(row['dedupe_key']))!, String(row['id']));
  }
  return kept;
}

/**
 * Applies the debounced `jobs` of an `add` in a transaction. An existing unclaimed job with the same dedupe key as a
 * new job gets the new job's payload, options and due time. Returns a map from the new job's id to the existing job's
 * id.
 *
 * This function updates by primary key. An `insert … on duplicate key update` would also lock a gap of the index until
 * the commit, which would block unrelated adds.
 */
export async function debounceTwins(table: JobTable, jobs: readonly NewQueueJob[]): Promise<Map<string, string>> {
  const byKey = new Map(jobs.filter(({ replaces }) => replaces).map((job) => [job.dedupeKey!, job]));
  const kept = new Map<string, string>();
  for (const list of inLists([...byKey.keys()].sort())) {
    const { rows } = await table.query(`select seq, id, dedupe_key from ${twinsOf(table)} order by dedupe_key ${ALL}`, [
      list,
      table.queue,
    ]);
    for (const row of rows) {
      const job = byKey.get(String(row['dedupe_key']))!;
      const wanted = dueAfter(NOW, job);
      const set = {
        ...scheduled(job.waitMaxMs === undefined ? wanted : dueWithin(wanted, `${job.waitMaxMs}`)),
        size: `${Buffer.byteLength(job.data)}`,
        duplicates: 'duplicates + 1',
        ...(job.options === undefined && { options: 'null' }),
      };
      const count = await table.update({ given: bySeq([Number(row['seq'])]), where: 'dedupe_open = 1' }, set, {
        data: job.data,
        ...(job.options !== undefined && { options: job.options }),
      });
      if (count > 0) kept.set(job.id, String(row['id']));
    }
  }
  return kept;
}

/**
 * Maintains a queue: promotes delayed jobs, ends expired claims, assigns slots and deletes old jobs. Workers do this
 * concurrently. A worker that loses a conflict leaves that work to the winner.
 */
import type { EndedJobState, QueueRetention } from '../../../ports/queue-store.ts';
import { lineOrder } from '../../queue-model/job.ts';
import { advanced, expired, givenSlot } from '../../queue-model/transitions.ts';
import { MAINTAIN_MAX } from '../../support/queues/queue-limits.ts';
import { ENDED_STATES, retentionOf } from '../../support/queues/queue-stages.ts';
import { recoverBatches } from './adding.ts';
import { change, type Entry, inRequests } from './directory.ts';
import { sweepHandovers } from './handovers.ts';
import type { JobTable } from './job-table.ts';
import { changeOf } from './job-writes.ts';
import { idIn, indexOf, linePrefix, rankPrefix, slotPrefix, timeIn } from './layout.ts';
import type { LoadedJob } from './stored-job.ts';

/**
 * The most hints (stored requests to reassign a key's slots) that one call of `assignSlots` handles. One request has
 * room to delete this many hints and to assign one slot for each.
 */
const HINTS_MAX = 250;

/**
 * Does a bounded amount of the queue's maintenance. Returns true if abandoned batches or jobs past their retention may
 * remain, in which case the caller should call it again. `dueInMs` does not report those two kinds of work.
 */
export async function maintain(table: JobTable, retention: QueueRetention): Promise<boolean> {
  const advance = async (): Promise<void> => {
    const due = await Promise.all([
      table.first('running', MAINTAIN_MAX, table.now),
      table.first('delayed', MAINTAIN_MAX, table.now),
    ]);
    await table.tryUpdate(await table.loadIndexed(due.flat()), advanced, { wakes: true });
    await assignSlots(table);
  };
  const remains = await Promise.all([
    advance(),
    recoverBatches(table),
    sweepHandovers(table),
    ...ENDED_STATES.map((state) => deleteOld(table, state, retention)),
  ]);
  return remains.includes(true);
}

export async function dueInMs(table: JobTable): Promise<number | undefined> {
  const { directory, now } = table;
  const [hints, ...timed] = await Promise.all([
    directory.scan('hint/', { limit: 0 }),
    table.first('delayed', 1),
    table.first('running', 1),
  ]);
  if (hints.count > 0) return 0;
  const times = timed.flat().map(({ key }) => timeIn(key));
  return times.length === 0 ? undefined : Math.max(0, Math.min(...times) - now);
}

/**
 * Gives free slots to waiting jobs, for each job key that a `hint/` entry names. It reads the key `epoch` before it
 * counts the used slots, and writes only if `epoch` is unchanged. Two processes therefore cannot assign the same slot.
 * If another write has changed a job since it was read, the job's assignment fails. That other write has also stored a
 * hint, so a later call tries again.
 */
async function assignSlots(table: JobTable): Promise<void> {
  const { directory } = table;
  const [epoch, hints] = await Promise.all([directory.get('epoch'), directory.scan('hint/', { limit: HINTS_MAX })]);
  if (hints.count === 0) return;
  const keys = [...new Set(hints.entries.map(({ value }) => value))];
  const ids = (await Promise.all(keys.map((key) => nextInLine(table, key)))).flat();
  const assignments = (await table.load(ids)).flatMap((before) => {
    const after = givenSlot(before.job, before.at);
    return after === undefined ? [] : changeOf(directory, { before, after, also: [] });
  });
  // If the changes do not fit into one request, only those that fit are sent. The deletions of the hints come last. So
  // if any assignment is left out, the hints remain for the next call.
  const [request] = inRequests([
    ...assignments,
    ...hints.entries.map(({ key }) => change([], [directory.delete(key)])),
  ]);
  const also = [directory.put('epoch', ''), ...(assignments.length > 0 ? [table.wakeUp] : [])];
  await directory.commit([directory.isAt('epoch', epoch?.revision ?? 0)], request!, also);
}

/** Returns the jobs that get the free slots of a key. */
async function nextInLine(table: JobTable, key: string): Promise<string[]> {
  const { directory } = table;
  const [slots, head] = await Promise.all([
    directory.scan(slotPrefix(key), { limit: 0 }),
    directory.scan(linePrefix(key), { limit: 1 }),
  ]);
  const limit = Number(head.entries[0]?.value ?? 0);
  const free = limit - slots.count;
  if (free <= 0) return [];
  if (limit === 1) return [idIn(head.entries[0]!.key)];
  for (;;) {
    const [oldest, ranked] = await Promise.all(
      [linePrefix(key), rankPrefix(key)].map(async (prefix) => (await directory.scan(prefix, { limit: free })).entries),
    );
    const found = await table.load([...new Set([...oldest!, ...ranked!].map((entry) => idIn(entry.key)))]);
    if (await deleteStaleRanks(table, ranked!, found)) continue;
    const line = found.map(({ job }) => job).filter(({ turn }) => turn === 'line');
    line.sort((a, b) => (lineOrder(a) < lineOrder(b) ? -1 : 1));
    const end = line.findIndex((job, index) => index === free || job.limit <= slots.count + index);
    return line.slice(0, end < 0 ? undefined : end).map(({ id }) => id);
  }
}

/**
 * Deletes the entries of `ranked`, from a key's priority index, that match none of `jobs`. Returns whether there were
 * any. Such stale entries exist because earlier releases did not maintain that index.
 */
async function deleteStaleRanks(
  { directory }: JobTable,
  ranked: readonly Entry[],
  jobs: readonly LoadedJob[],
): Promise<boolean> {
  const current = new Set(jobs.flatMap(({ job }) => [...indexOf(job).keys()]));
  const stale = ranked.filter(({ key }) => !current.has(key));
  const deletions = stale.map(({ key, revision }) => change([directory.isAt(key, revision)], [directory.delete(key)]));
  for (const request of inRequests(deletions)) await directory.commit([], request);
  return stale.length > 0;
}

/** Deletes the finished jobs that exceed the retention's age or count. Returns whether more may be left to delete. */
async function deleteOld(table: JobTable, state: EndedJobState, retention: QueueRetention): Promise<boolean> {
  const { ms, max } = retentionOf(state, retention);
  const [old, all] = await Promise.all([
    table.first(state, MAINTAIN_MAX, table.now - ms),
    max === undefined ? undefined : table.scan(state, { limit: 0 }),
  ]);
  const excess = all === undefined ? 0 : Math.min(all.count - max!, MAINTAIN_MAX);
  const entries = excess > old.length ? await table.first(state, excess) : old;
  const jobs = (await table.loadIndexed(entries)).filter(({ job }) => job.stage === state);
  // Deletions are sent apart from updates, because a cluster that is out of space still accepts a request that only
  // deletes.
  const lost = await table.tryDelete(jobs.filter(({ job }) => expired(job, retention) === undefined));
  await table.tryUpdate(jobs, (job) => expired(job, retention), {
    wakes: false,
    also: (job) => table.valueDeletions(job),
  });
  // `lost` has the jobs whose compare-and-set has failed. They may still need deleting, because the conflicting write
  // may only have split their bundle.
  return entries.length === MAINTAIN_MAX || lost.length > 0;
}

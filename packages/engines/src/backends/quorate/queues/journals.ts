/**
 * Journals, inboxes and outputs. Each record is the key `list/<id>/<list>/<position>`, written together with its job.
 */

import type { JobCondition } from '../../../ports/job-condition.ts';
import type {
  InboxResult,
  InboxWrite,
  JobReopening,
  JobRestart,
  JournalPage,
  JournalRead,
  JournalWrite,
  OutputWrite,
} from '../../../ports/journal-store.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { onlyIf } from '../../queue-model/condition.ts';
import { hex, type Job } from '../../queue-model/job.ts';
import { appended, emitted, inboxStateOf, posted } from '../../queue-model/journals.ts';
import { reopened } from '../../queue-model/transitions.ts';
import { inboxResultOf } from '../../support/queues/inbox-results.ts';
import { PAGE_MAX_BYTES, PAGE_RECORDS_MAX } from '../../support/queues/journal-pages.ts';
import type { Operation } from '../client.ts';
import { canTake, handingOver, readCandidates } from './handovers.ts';
import { CONFLICTS_MAX, contended, type JobTable, type KnownJobs, type Transition } from './job-table.ts';
import { jobWrites } from './job-writes.ts';
import { ifShort, listsPrefix } from './layout.ts';

/**
 * How many records the first scan of a journal, inbox or output reads. This many always fit into a response. The
 * cluster cannot limit a scan by bytes, so later scans derive their count from the record sizes seen so far.
 */
const FIRST_SCAN = 4;
const SCANS_AT_ONCE = 16;

const positionKey = (position: number): string => hex(position, 8);
const prefixOf = (id: string, list: JournalRead['list']): string => `${listsPrefix(id)}${list}/`;

export const recordKey = (id: string, list: JournalRead['list'], position: number): string =>
  prefixOf(id, list) + positionKey(position);

/**
 * Returns a function that looks up a job's record in this process's cache, to save a read before appending to `list`.
 * The function returns undefined unless the cached length of `list` equals the position of the job's write. The caller
 * then reads the job from the cluster.
 *
 * If the two differ, as they do for a retry, the cached record would make the caller skip the write. No compare-and-set
 * would be sent, so an outdated record would go unnoticed.
 */
function remembered(
  { running }: JobTable,
  writes: ReadonlyMap<string, JournalWrite | OutputWrite>,
  list: 'journal' | 'output',
): KnownJobs {
  return (id) => {
    const write = writes.get(id)!;
    const stored = running.get(write);
    return (stored?.job[list] ?? 0) === write.position ? stored : undefined;
  };
}

export async function append(table: JobTable, writes: readonly JournalWrite[]): Promise<(number | undefined)[]> {
  const byId = new Map(writes.map((write) => [write.id, write]));
  const repeated: Job[] = [];
  const transition = (job: Job): Job | undefined => {
    const next = appended(job, byId.get(job.id)!);
    return next === job ? void repeated.push(job) : next;
  };
  const also = ({ id }: Job): Operation[] => {
    const { position, record } = byId.get(id)!;
    return [table.directory.put(recordKey(id, 'journal', position), record)];
  };
  const known = remembered(table, byId, 'journal');
  const changed = await table.update([...byId.keys()], transition, { wakes: false, keepsOrder: true, also }, known);
  for (const { id } of changed) table.running.values.appended(byId.get(id)!);
  const lengths = new Map([...changed, ...repeated].map(({ id, inbox = 0 }) => [id, inbox]));
  return writes.map(({ id }) => lengths.get(id));
}

export async function appendOutput(table: JobTable, writes: readonly OutputWrite[]): Promise<boolean[]> {
  const { directory } = table;
  const byId = new Map(writes.map((write) => [write.id, write]));
  const accepted = new Set<string>();
  const transition = (job: Job): Job | undefined => {
    const next = emitted(job, byId.get(job.id)!);
    return next === job ? void accepted.add(job.id) : next;
  };
  const also = ({ id }: Job): Operation[] => {
    const { position, record, dropBefore = 0 } = byId.get(id)!;
    const prefix = prefixOf(id, 'output');
    const put = directory.put(prefix + positionKey(position), record);
    return dropBefore === 0 ? [put] : [put, directory.deleteBefore(prefix, positionKey(dropBefore))];
  };
  const options = { wakes: false, keepsOrder: true, also, last: [directory.put('emitted', '')] };
  const known = remembered(table, byId, 'output');
  for (const { id } of await table.update([...byId.keys()], transition, options, known)) accepted.add(id);
  return writes.map(({ id }) => accepted.has(id));
}

/**
 * Returns the writes that a restart adds to a run's settlement. They replace the run's payload, and delete the journal
 * and inbox records of earlier generations.
 */
export const restarting = ({ directory }: JobTable, id: string, restart: JobRestart): Operation[] => [
  directory.put(`data/${id}`, restart.data),
  directory.deleteBefore(prefixOf(id, 'journal'), positionKey(restart.journalFrom)),
  directory.deleteBefore(prefixOf(id, 'inbox'), positionKey(restart.inboxFrom)),
];

/**
 * Makes a finished job wait again with a new payload, if its current payload equals `reopening.before`. Returns whether
 * it did. The payload is read after the job's record, and changes only together with that record. So the
 * compare-and-set of the record also proves that the payload is unchanged.
 */
export async function reopen(table: JobTable, reopening: JobReopening, condition?: JobCondition): Promise<boolean> {
  const { directory } = table;
  const { id, before, data } = reopening;
  const also = (): Operation[] => [
    directory.put(`data/${id}`, data),
    directory.delete(`result/${id}`),
    directory.delete(`ended/${id}`),
  ];
  for (let conflicts = 0; conflicts < CONFLICTS_MAX; conflicts++) {
    const jobs = await table.load([id]);
    if ((await directory.get(`data/${id}`))?.value !== before) return false;
    const transition = onlyIf(condition, (job, at) => reopened(job, reopening, at));
    const { won, lost } = await table.tryUpdate(jobs, transition, { wakes: true, also });
    if (lost.length === 0) return won.length > 0;
  }
  throw contended();
}

export async function post(
  table: JobTable,
  writes: readonly InboxWrite[],
  condition?: JobCondition,
): Promise<InboxResult[]> {
  const byId = new Map(writes.map((write) => [write.id, write]));
  const results = new Map<string, InboxResult>();
  const transition: Transition = onlyIf(condition, (job, at) => {
    results.set(job.id, inboxResultOf(inboxStateOf(job), byId.get(job.id)!));
    return posted(job, byId.get(job.id)!, at);
  });
  const also = ({ id, inbox }: Job): Operation[] => [
    table.directory.put(recordKey(id, 'inbox', inbox! - 1), byId.get(id)!.record),
  ];
  const [jobs, candidates] = await Promise.all([
    table.load([...byId.keys()]),
    writes.length === 1 ? readCandidates(table) : [],
  ]);
  const [before] = jobs;
  const woken =
    candidates.length > 0 && before?.job.stage === 'delayed' ? transition(before.job, before.at) : undefined;
  // If the message has woken a suspended run, the run is handed to the most recent waiting claim that can take it. That
  // claim probably belongs to the worker that suspended the run, which may still have the run in memory.
  const candidate = woken && candidates.find((each) => canTake(each, woken));
  if (candidate !== undefined) {
    const { job, revision, at } = before!;
    const handover = { job: woken!, previous: revision, message: ifShort(writes[0]!.record) };
    const writesOf = (after: Job): Operation[] => [
      ...jobWrites(table.directory, job, after, at.position),
      ...also(after),
    ];
    const isUnchanged = [table.directory.isAt(`job/${job.id}`, revision)];
    const committed = await table.directory.commit(
      isUnchanged,
      [],
      [handingOver(table, candidate, handover, writesOf)],
    );
    return [committed === undefined ? 'locked' : results.get(job.id)!];
  }
  // Conflicts are reported as `locked` instead of being retried here, so that a job that keeps changing cannot delay or
  // fail the writes to other jobs.
  const { lost } = await table.tryUpdate(jobs, transition, { wakes: true, also });
  for (const id of lost) results.set(id, 'locked');
  return writes.map(({ id }) => results.get(id) ?? 'ended');
}

export async function load({ directory }: JobTable, reads: readonly JournalRead[]): Promise<JournalPage> {
  const records = reads.map((): string[] => []);
  let complete = reads.length;
  let count = 0;
  let sizeBytes = 0;
  const isFull = (): boolean => count >= PAGE_RECORDS_MAX || sizeBytes >= PAGE_MAX_BYTES;
  const readOne = async ({ id, list, from }: JournalRead, index: number): Promise<void> => {
    const found = records[index]!;
    const prefix = prefixOf(id, list);
    let next = from < 0 ? '' : positionKey(from);
    for (let limit = FIRST_SCAN; !isFull();) {
      const options = from < 0 ? { limit: 1, isReversed: true } : { limit, from: next };
      const page = await directory.scan(prefix, options).catch((error: unknown) => {
        if (limit > FIRST_SCAN && error instanceof EngineError && error.reason === 'too-large') return undefined;
        throw error;
      });
      if (page === undefined) {
        limit = FIRST_SCAN;
        continue;
      }
      if (page.count > 0 && isFull()) break;
      let largest = 1;
      for (const { value } of page.entries) {
        found.push(value);
        count++;
        sizeBytes += value.length;
        largest = Math.max(largest, value.length);
      }
      if (page.entries.length === page.count || from < 0) return;
      next = `${page.entries.at(-1)!.key.slice(prefix.length)}\0`;
      limit = Math.max(FIRST_SCAN, Math.min(4 * limit, Math.floor(PAGE_MAX_BYTES / largest)));
    }
    complete = Math.min(complete, index);
  };
  for (let start = 0; start < reads.length; start += SCANS_AT_ONCE)
    await Promise.all(reads.slice(start, start + SCANS_AT_ONCE).map((read, offset) => readOne(read, start + offset)));
  return { records, complete };
}

/**
 * Adds jobs, all or none. Producers do not conflict with each other or with workers.
 *
 * If the jobs fit into one request, that request adds them. Otherwise they are first stored as the chunks of a batch.
 * One write commits the batch, and its chunks are then turned into jobs in order. If the process fails, `maintain`
 * finishes a committed batch and deletes an uncommitted one.
 */

import type { AddedIds, NewQueueJob } from '../../../ports/queue-store.ts';
import { UsedIdsError } from '../../../ports/used-ids.ts';
import { asUnknown, EngineError } from '../../../runtime/errors/engine-error.ts';
import { fingerprintOf } from '../../../runtime/fingerprint.ts';
import { admit, idsToAdmit, usedIdsOf } from '../../queue-model/admission.ts';
import type { Job } from '../../queue-model/job.ts';
import { created, debounced, isStopping } from '../../queue-model/transitions.ts';
import { type Compare, type Operation, type Reply, text } from '../client.ts';
import { BUNDLE_JOBS, canBundle, positioned, scanIndex } from './bundles.ts';
import { copyOf, isSmall } from './copies.ts';
import { type Change, change, inRequests } from './directory.ts';
import { type Candidate, canTake, handingOver, isQuietSince, readCandidates } from './handovers.ts';
import { CONFLICTS_MAX, contended, type JobTable } from './job-table.ts';
import { bundleWrites, jobWrites } from './job-writes.ts';
import type { AddHistory, LastAdd } from './last-adds.ts';
import { BACKLOG, dedupeKey, ifShort, positionOf } from './layout.ts';

/**
 * How long a process may take to store a batch, which is an `add` that needs several requests. After that, `maintain`
 * treats the batch as abandoned.
 */
const BATCH_MS = 10_000;
/**
 * The longest payload of a bundled job. All payloads of a bundle must fit into one request, and bundling jobs with
 * larger payloads would save little.
 */
const BUNDLED_LENGTH_MAX = 8192;

interface Addition {
  readonly job: Job;
  readonly data: string;
  readonly replaces: boolean;
  readonly waitMaxMs?: number | undefined;
}

/** The change that stores one job, or one bundle. */
interface Insertion {
  readonly additions: readonly Addition[];
  readonly change: Change;
}

/**
 * The value of `batch/<id>`. The batch's id is derived from the ids of its jobs, so a retried `add` continues the same
 * batch.
 */
interface Batch {
  /** The cluster revision from which the positions of the batch's jobs are computed. See `positionOf`. */
  readonly revision: number;
  readonly until: number;
  readonly isCommitted: boolean;
}

/**
 * Maps the id of each duplicate job to the id of the existing job with its dedupe key. A job with a chosen id maps to
 * itself if this call has inserted it.
 */
type Twins = Map<string, string>;

/**
 * Encodes a chunk as one line of JSON, followed by the raw payloads. Escaping the payloads as JSON could make the chunk
 * too large for a request.
 */
const chunkText = (additions: readonly Addition[]): string =>
  `${JSON.stringify(additions.map(({ data: _data, ...fields }) => fields))}\n${additions.map(({ data }) => data).join('')}`;

function additionsIn(chunk: string): Addition[] {
  let end = chunk.indexOf('\n') + 1;
  return (JSON.parse(chunk.slice(0, end)) as Omit<Addition, 'data'>[]).map((addition) => {
    end += addition.job.size;
    return { ...addition, data: chunk.slice(end - addition.job.size, end) };
  });
}

const takenOver = (): EngineError =>
  new EngineError('unavailable', 'Quorate: adding the jobs took so long that another process has taken over');

/** Whether storing the job depends on no other job. */
const isIndependent = (spec: NewQueueJob): boolean =>
  spec.isNamed !== true && spec.dedupeKey === undefined && idsToAdmit([spec]).length === 0;

export async function addJobs(
  table: JobTable,
  specs: readonly NewQueueJob[],
  backlogMax: number,
  history: AddHistory,
): Promise<AddedIds> {
  const { directory, now } = table;
  const single = specs.length === 1 && isIndependent(specs[0]!) ? specs[0] : undefined;
  const last = history.take(now);
  if (single !== undefined && last !== undefined && last.backlog < backlogMax) {
    const isStored = await insertAfter(table, single, last, isQuietSince(table, last.revision), history);
    history.checked(isStored);
    if (isStored) return [single.id];
  }
  const batchId = specs.length > 1 ? fingerprintOf([specs.map(({ id }) => id).join()]) : '';
  const [backlog, earlier, former, candidates] = await Promise.all([
    scanIndex(directory, BACKLOG, { limit: 0 }),
    specs.length > 1 ? directory.get(`batch/${batchId}`) : undefined,
    table.load(idsToAdmit(specs)),
    specs.length === 1 ? readCandidates(table) : [],
  ]);
  // If `earlier` is set, a previous attempt of this call has stored a batch, and this retry must finish it. One of its
  // jobs may have started and been cancelled meanwhile (`isStopping`). `admit` throws for such a job, so a retry leaves
  // those jobs out.
  const existing = former.map(({ job }) => job).filter((job) => earlier === undefined || !isStopping(job));
  const replaced = new Set(admit(specs, existing));
  if (earlier === undefined && backlog.count + specs.length > backlogMax)
    throw new EngineError(
      'unavailable',
      `Quorate: the queue has ${backlog.count} unfinished jobs and dead letters, and queueBacklogMax is ${backlogMax}: add workers, purge dead letters or raise the limit`,
      { reason: 'overloaded', outcome: 'not-applied' },
    );
  await table.tryDelete(former.filter(({ job }) => replaced.has(job)));
  const { revision } = earlier === undefined ? backlog : (JSON.parse(earlier.value) as Batch);
  if (single !== undefined && candidates.length === 0) {
    await insertAfter(table, single, { revision, backlog: backlog.count, countedAt: now }, [], history);
    return [single.id];
  }
  const additions = specs.map((spec, index) => ({
    job: created(spec, { now, position: positionOf(revision, index) }),
    data: spec.data,
    replaces: spec.replaces,
    waitMaxMs: spec.waitMaxMs,
  }));
  // `candidates` are the waiting claims of idle workers, newest first. The oldest one that can take the job gets it, so
  // that jobs are spread over the workers.
  const candidate = candidates.findLast((each) => canTake(each, additions[0]!.job));
  if (candidate !== undefined && (await insertFor(table, candidate, additions[0]!))) return [specs[0]!.id];
  const insertions = bundledInsertions(table, additions);
  const twins: Twins = new Map();
  // A debounced job (`replaces`) may update an existing job, which takes a second request. So if one of several jobs is
  // debounced, they are stored with `addBatch`, which adds all or none even across requests.
  if (specs.length === 1 || (requestsOf(insertions).length === 1 && !specs.some(({ replaces }) => replaces)))
    await insert(table, insertions, twins);
  else {
    // Splits the jobs into chunks of one request each. The sizes are computed without bundles, because a chunk stores a
    // full record for each job.
    const requests = requestsOf(additions.map((addition) => insertion(table, addition)));
    const chunks = requests.map(({ length }) => additions.splice(0, length));
    await addBatch(table, batchId, { revision, until: now + BATCH_MS, isCommitted: false }, chunks, twins);
  }
  const known = new Set(existing.filter((job) => !replaced.has(job)).map(({ id }) => id));
  const overtaken = specs.filter(
    ({ id, fingerprint }) => fingerprint !== undefined && !twins.has(id) && !known.has(id),
  );
  if (overtaken.length > 0) await checkOvertaken(table, overtaken, specs.length > 1);
  return specs.map(({ id, isNamed }) => twins.get(id) ?? (isNamed ? undefined : id));
}

/**
 * Checks the jobs whose ids another producer took between this call's read and its write. Throws `UsedIdsError` if a
 * stored job has a different fingerprint.
 */
async function checkOvertaken(table: JobTable, specs: readonly NewQueueJob[], hasOthers: boolean): Promise<void> {
  const found = await table.load(idsToAdmit(specs)).catch((error: unknown) => {
    throw hasOthers && error instanceof EngineError ? asUnknown(error) : error;
  });
  const used = usedIdsOf(
    specs,
    found.map(({ job }) => job),
  );
  if (used !== undefined) throw new UsedIdsError(used, hasOthers);
}

/** Stores an independent job behind those up to `known.revision`. Returns false, and does nothing, if `guard` fails. */
async function insertAfter(
  table: JobTable,
  spec: NewQueueJob,
  known: LastAdd,
  guard: readonly Compare[],
  history: AddHistory,
): Promise<boolean> {
  const job = created(spec, { now: table.now, position: positionOf(known.revision, 0) });
  const { change } = insertion(table, { job, data: spec.data, replaces: false });
  const committed = await table.directory.commit(guard, [change], [table.wakeUp]);
  if (committed !== undefined) history.added({ ...known, revision: committed.revision, backlog: known.backlog + 1 });
  return committed !== undefined;
}

const requestsOf = (insertions: readonly Insertion[]): Change[][] => inRequests(insertions.map((each) => each.change));

/**
 * Stores a new job and hands it to the waiting claim `candidate`. If that claim has stopped waiting, the job is stored
 * as ready. Returns false, and does nothing, if the job exists.
 */
async function insertFor(table: JobTable, candidate: Candidate, { job, data }: Addition): Promise<boolean> {
  const { directory } = table;
  const writesOf = (each: Job): Operation[] => jobWrites(directory, undefined, each, job.seq, copyOf(each, data));
  const writes = [
    handingOver(table, candidate, { job, data: ifShort(data) }, writesOf),
    directory.put(`data/${job.id}`, data),
  ];
  return (await directory.commit([directory.isAt(`job/${job.id}`, 0)], [], writes)) !== undefined;
}

/**
 * Returns the change that stores a job unless its id exists. If another job has the same dedupe key, the change stores
 * nothing and reads that job's id instead.
 */
function insertion({ directory }: JobTable, addition: Addition): Insertion {
  const { job, data } = addition;
  const additions = [addition];
  const writes = jobWrites(directory, undefined, job, job.seq, copyOf(job, data));
  writes.push(directory.put(`data/${job.id}`, data));
  const isNew = [directory.isAt(`job/${job.id}`, 0)];
  if (job.dedupe === undefined) return { additions, change: change(isNew, writes) };
  const key = dedupeKey(job.dedupe);
  return { additions, change: change(isNew, [change([directory.isAt(key, 0)], writes, [directory.read(key)])]) };
}

/** Returns the change that stores a bundle unless one of its jobs exists. */
function bundleInsertion({ directory }: JobTable, additions: readonly Addition[]): Insertion {
  const jobs = positioned(additions.map(({ job }) => job));
  const payloads = jobs.every(isSmall) ? additions.map(({ data }) => data) : undefined;
  const writes = bundleWrites(directory, { jobs, payloads });
  for (const { job, data } of additions)
    writes.push(directory.put(`job/${job.id}`, jobs[0]!.id), directory.put(`data/${job.id}`, data));
  const areNew = jobs.map(({ id }) => directory.isAt(`job/${id}`, 0));
  return { additions, change: change(areNew, writes) };
}

/** Returns the changes that store the jobs. Consecutive jobs are stored as a bundle where they can share a record. */
function bundledInsertions(table: JobTable, additions: readonly Addition[]): Insertion[] {
  const insertions: Insertion[] = [];
  for (let start = 0; start < additions.length; start += insertions.at(-1)!.additions.length) {
    const next = additions.slice(start, start + BUNDLE_JOBS);
    const isBundle = next.every(({ job }) => job.size <= BUNDLED_LENGTH_MAX) && canBundle(next.map(({ job }) => job));
    insertions.push(isBundle ? bundleInsertion(table, next) : insertion(table, next[0]!));
  }
  return insertions;
}

const twinIn = (reply: Reply | undefined): Uint8Array | undefined =>
  reply?.responses?.[0]?.responses?.[0]?.kvs?.[0]?.value;

/**
 * Stores the jobs, records duplicates in `twins`, and applies debounces.
 *
 * @param chunk The key of the chunk that holds these jobs, if any. If another process has applied and deleted that
 * chunk, the function stops and returns false.
 */
async function insert(
  table: JobTable,
  insertions: readonly Insertion[],
  twins: Twins,
  chunk?: string,
): Promise<boolean> {
  const { directory } = table;
  const guard = chunk === undefined ? [] : [directory.exists(chunk)];
  let left = insertions;
  for (let conflicts = 0; left.length > 0; conflicts++) {
    if (conflicts === CONFLICTS_MAX) throw contended();
    const replies: Reply[] = [];
    for (const request of requestsOf(left)) {
      const committed = await directory.commit(guard, request, [table.wakeUp]);
      if (committed === undefined) return false;
      replies.push(...committed.replies);
    }
    const unbundled: Addition[] = [];
    const replacing = new Map<string, Addition>();
    for (const [index, { additions }] of left.entries()) {
      const reply = replies[index]!;
      // A bundle is refused if one of its jobs exists, as can happen on a retry. Its jobs are then inserted one by one.
      if (additions.length > 1 && !reply.succeeded) unbundled.push(...additions);
      const addition = additions[0]!;
      const twin = twinIn(reply);
      if (addition.job.named && reply.succeeded) twins.set(addition.job.id, addition.job.id);
      if (twin === undefined) continue;
      twins.set(addition.job.id, text(twin));
      if (addition.replaces) replacing.set(text(twin), addition);
    }
    const replaced = await table.update(
      [...replacing.keys()],
      (twin, at) => debounced(twin, replacing.get(twin.id)!.job, at, replacing.get(twin.id)!.waitMaxMs),
      { wakes: true, also: ({ id }) => [directory.put(`data/${id}`, replacing.get(id)!.data)] },
    );
    for (const { id } of replaced) replacing.delete(id);
    // Each entry left in `replacing` is a debounced job whose twin has started meanwhile, and so could not be updated.
    // Such a job no longer counts as a duplicate, and the next iteration inserts it as a new job.
    for (const { job } of replacing.values()) twins.delete(job.id);
    left = [...unbundled, ...replacing.values()].map((addition) => insertion(table, addition));
  }
  return true;
}

async function addBatch(
  table: JobTable,
  id: string,
  batch: Batch,
  chunks: readonly (readonly Addition[])[],
  twins: Twins,
): Promise<void> {
  const { directory } = table;
  const marker = `batch/${id}`;
  const keyOf = (chunk: readonly Addition[]): string => `chunk/${id}/${chunk[0]!.job.seq}`;
  const write = async (key: string, value: string): Promise<void> => {
    if (!(await directory.commit([directory.exists(marker)], [], [directory.put(key, value)]))) throw takenOver();
  };
  await directory.commit([directory.isAt(marker, 0)], [], [directory.put(marker, JSON.stringify(batch))]);
  for (const chunk of chunks) await write(keyOf(chunk), chunkText(chunk));
  await write(marker, JSON.stringify({ ...batch, isCommitted: true }));
  try {
    for (const chunk of chunks) {
      const isOwn = await applyChunk(table, keyOf(chunk), chunk, twins);
      // Another process has applied this chunk, so this call cannot tell which of its jobs were duplicates.
      if (!isOwn && chunk.some(({ job }) => job.dedupe !== undefined)) throw takenOver();
    }
    await deleteBatch(table, id);
  } catch (error) {
    throw error instanceof EngineError ? asUnknown(error) : error;
  }
}

async function applyChunk(table: JobTable, key: string, chunk: readonly Addition[], twins: Twins): Promise<boolean> {
  const isOwn = await insert(table, bundledInsertions(table, chunk), twins, key);
  await table.directory.commit([], [], [table.directory.delete(key)]);
  return isOwn;
}

async function deleteBatch({ directory }: JobTable, id: string, revision?: number): Promise<void> {
  const guard = revision === undefined ? [] : [directory.isAt(`batch/${id}`, revision)];
  await directory.commit(guard, [], [directory.delete(`batch/${id}`), directory.deleteAll(`chunk/${id}/`)]);
}

/**
 * Continues abandoned batches: applies the next chunk of a committed batch, and deletes a batch that is uncommitted or
 * has no chunk left. Returns whether any batch was abandoned.
 */
export async function recoverBatches(table: JobTable): Promise<boolean> {
  const { entries } = await table.directory.scan('batch/', { limit: 10 });
  const abandoned = entries.filter(({ value }) => (JSON.parse(value) as Batch).until <= table.now);
  for (const { key, value, revision } of abandoned) {
    const id = key.slice('batch/'.length);
    const { isCommitted } = JSON.parse(value) as Batch;
    const [chunk] = isCommitted ? (await table.directory.scan(`chunk/${id}/`, { limit: 1 })).entries : [];
    if (chunk === undefined) await deleteBatch(table, id, revision);
    else await applyChunk(table, chunk.key, additionsIn(chunk.value), new Map());
  }
  return abandoned.length > 0;
}

/**
 * Adds jobs, all or none. Producers do not conflict with each other or with workers.
 *
 * Jobs that fit into one request are added by it. Others are first stored as the chunks of a batch. One write commits
 * the batch, and its chunks are then turned into jobs in order. If the process fails, `maintain` finishes a committed
 * batch and deletes any other.
 */

import type { AddedIds, NewQueueJob } from '../../../ports/queue-store.ts';
import { UsedIdsError } from '../../../ports/used-ids.ts';
import { asUnknown, EngineError } from '../../../runtime/errors/engine-error.ts';
import { fingerprintOf } from '../../../runtime/fingerprint.ts';
import { admit, idsToAdmit, usedIdsOf } from '../../queue-model/admission.ts';
import type { Job } from '../../queue-model/job.ts';
import { created, debounced, isStopping } from '../../queue-model/transitions.ts';
import { type Operation, type Reply, text } from '../client.ts';
import { BUNDLE_JOBS, canBundle, positioned, scanIndex } from './bundles.ts';
import { copyOf, isSmall } from './copies.ts';
import { type Change, change, inRequests } from './directory.ts';
import { type Candidate, canTake, handingOver, readCandidates } from './handovers.ts';
import { CONFLICTS_MAX, contended, type JobTable } from './job-table.ts';
import { bundleWrites, jobWrites } from './job-writes.ts';
import { BACKLOG, dedupeKey, ifShort, positionOf } from './layout.ts';

/** A batch is left to its process for this long. */
const BATCH_MS = 10_000;
/** The payloads of a bundle are written in one request. With larger ones, a bundle would save little. */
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

/** The value of `batch/<id>`. The id is derived from those of its jobs, so a repeated call continues the same batch. */
interface Batch {
  /** The revision in the positions of its jobs. */
  readonly revision: number;
  readonly until: number;
  readonly isCommitted: boolean;
}

/** Maps the id of each duplicate to that of the existing job. A named job that has been inserted maps to itself. */
type Twins = Map<string, string>;

/** Encodes a chunk as one line of JSON, followed by the raw payloads. Escaping them could make it too large. */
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

export async function addJobs(table: JobTable, specs: readonly NewQueueJob[], backlogMax: number): Promise<AddedIds> {
  const { directory, now } = table;
  const batchId = specs.length > 1 ? fingerprintOf([specs.map(({ id }) => id).join()]) : '';
  const [backlog, earlier, former, candidates] = await Promise.all([
    scanIndex(directory, BACKLOG, { limit: 0 }),
    specs.length > 1 ? directory.get(`batch/${batchId}`) : undefined,
    table.load(idsToAdmit(specs)),
    specs.length === 1 ? readCandidates(table) : [],
  ]);
  // A repeated call must finish its batch, even if one of its jobs has been cancelled since.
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
  const additions = specs.map((spec, index) => ({
    job: created(spec, { now, position: positionOf(revision, index) }),
    data: spec.data,
    replaces: spec.replaces,
    waitMaxMs: spec.waitMaxMs,
  }));
  // Workers take turns, so the claim that has waited longest gets the job.
  const candidate = candidates.findLast((each) => canTake(each, additions[0]!.job));
  if (candidate !== undefined && (await insertFor(table, candidate, additions[0]!))) return [specs[0]!.id];
  const insertions = bundledInsertions(table, additions);
  const twins: Twins = new Map();
  // A debounce takes a second request.
  if (specs.length === 1 || (requestsOf(insertions).length === 1 && !specs.some(({ replaces }) => replaces)))
    await insert(table, insertions, twins);
  else {
    // A chunk has a record for each job, so it is measured without bundles.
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

/** Compares the jobs whose ids another producer has taken between the read and the write. */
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

const requestsOf = (insertions: readonly Insertion[]): Change[][] => inRequests(insertions.map((each) => each.change));

/** Stores a job as claimed, if the claim is still waiting. Returns false, and does nothing, if the job exists. */
async function insertFor(table: JobTable, candidate: Candidate, { job, data }: Addition): Promise<boolean> {
  const { directory } = table;
  const writesOf = (each: Job): Operation[] => jobWrites(directory, undefined, each, job.seq, copyOf(each, data));
  const writes = [
    handingOver(table, candidate, { job, data: ifShort(data) }, writesOf),
    directory.put(`data/${job.id}`, data),
  ];
  return (await directory.commit([directory.isAt(`job/${job.id}`, 0)], [], writes)) !== undefined;
}

/** Stores a job unless it exists. For a duplicate, it reads the id of the twin instead. */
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

/** Stores a bundle unless one of its jobs exists. */
function bundleInsertion({ directory }: JobTable, additions: readonly Addition[]): Insertion {
  const jobs = positioned(additions.map(({ job }) => job));
  const payloads = jobs.every(isSmall) ? additions.map(({ data }) => data) : undefined;
  const writes = bundleWrites(directory, { jobs, payloads });
  for (const { job, data } of additions)
    writes.push(directory.put(`job/${job.id}`, jobs[0]!.id), directory.put(`data/${job.id}`, data));
  const areNew = jobs.map(({ id }) => directory.isAt(`job/${id}`, 0));
  return { additions, change: change(areNew, writes) };
}

/** Bundles the consecutive jobs that are alike. */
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

/** Returns false, and does nothing, if `chunk` is given and has been deleted. */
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
      // A repeated call may combine jobs that exist with others.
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
    // The remaining twins have started meanwhile.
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
      // The ids of its twins are unknown.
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

/** Takes one step with each abandoned batch. Returns whether there were any. */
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

/**
 * Job queues in a Quorate cluster. A call reads its jobs, runs the transitions of the queue model, and writes up to 500
 * jobs in one request, each on the condition that it is unchanged. `layout.ts` has the stored format.
 *
 * The cluster has no clock that a client can read, so delays and claims use the wall clocks of the callers. A wrong
 * clock can end a claim early. It cannot break the fence.
 */
import type { InboxWrite, JournalPage, JournalRead, JournalWrite } from '../../../ports/journal-store.ts';
import type {
  FinishedJobState,
  NewQueueJob,
  QueueClaim,
  QueueClaimRequest,
  QueueCounts,
  QueueExchange,
  QueueExtension,
  QueueJobChange,
  QueueJobState,
  QueueRetention,
  QueueSettlement,
  QueueStore,
  StoredQueueJob,
} from '../../../ports/queue-store.ts';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { AddBatcher } from '../../support/add-batcher.ts';
import { CLAIM_MAX } from '../../support/queue-limits.ts';
import type { Job } from '../../support/queue-model/job.ts';
import { fitting } from '../../support/queue-model/reading.ts';
import {
  cancelled,
  claimed,
  redriven,
  renewed,
  settled,
  updated,
  withDedupeKey,
} from '../../support/queue-model/transitions.ts';
import { FINISHED_STATES } from '../../support/queue-stages.ts';
import type { Operation, QuorateClient } from '../client.ts';
import { addJobs } from './adding.ts';
import { Directory } from './directory.ts';
import { CONFLICTS_MAX, contended, JobTable, type UpdateOptions } from './job-table.ts';
import * as journals from './journals.ts';
import { dedupeKey, FORMAT, idIn, stagePrefix } from './layout.ts';
import { dueInMs, maintain } from './maintenance.ts';
import { countJobs, getJobs, listJobs, waitingMs } from './reading.ts';

/** The running jobs that are read at a time to find those of a repeated claim. */
const RUNNING_PAGE = 5000;

const idsOf = (jobs: readonly { readonly id: string }[]): string[] => jobs.map(({ id }) => id);

function without(all: readonly QueueClaim[], jobs: readonly Job[]): string[] {
  const excluded = new Set(idsOf(jobs));
  return idsOf(all).filter((id) => !excluded.has(id));
}

export class QuorateQueues implements QueueStore {
  readonly limitsRunning: boolean = true;
  readonly #env: EngineEnv;
  readonly #client: QuorateClient;
  readonly #root: string;
  readonly #backlogMax: number;
  readonly #batcher: AddBatcher;

  constructor(env: EngineEnv, client: QuorateClient, prefix: string, backlogMax: number) {
    this.#env = env;
    this.#client = client;
    this.#root = `${prefix}/queue/${FORMAT}/`;
    this.#backlogMax = backlogMax;
    this.#batcher = new AddBatcher(env, (queue, jobs) => addJobs(this.#table(queue), jobs, backlogMax));
  }

  #table(queue: string): JobTable {
    return new JobTable(this.#env, new Directory(this.#client, `${this.#root}${encodeURIComponent(queue)}/`));
  }

  async add(queue: string, jobs: readonly NewQueueJob[]): Promise<readonly string[]> {
    return jobs.length === 0 ? [] : this.#batcher.add(queue, jobs);
  }

  async exchange(
    queue: string,
    settlements: readonly QueueSettlement[],
    claim?: QueueClaimRequest,
  ): Promise<QueueExchange> {
    const table = this.#table(queue);
    const rejected = await settle(table, settlements, claim === undefined);
    let jobs = claim?.isRepeat === true ? await reclaim(table, claim) : [];
    if (claim !== undefined && jobs.length === 0) jobs = await claimNext(table, claim);
    const withData = jobs.map(async ({ id, options, key, attempt, crashes }) => {
      const data = (await table.directory.get(`data/${id}`))?.value;
      // This process has been paused for so long that the job has run elsewhere and been deleted.
      return data === undefined ? [] : [{ id, data, options, key, attempt, crashes }];
    });
    const [due, found] = await Promise.all([dueInMs(table), Promise.all(withData)]);
    return { jobs: found.flat(), rejected, dueInMs: due };
  }

  async extend(queue: string, claims: readonly QueueClaim[], ttlMs: number): Promise<QueueExtension> {
    const byId = new Map(claims.map((claim) => [claim.id, claim]));
    const table = this.#table(queue);
    const held = await table.update(idsOf(claims), (job, at) => renewed(job, byId.get(job.id)!, ttlMs, at), {
      wakes: false,
    });
    return { lost: without(claims, held), cancelled: idsOf(held.filter(({ cancelling }) => cancelling)) };
  }

  maintain(queue: string, retention: QueueRetention): Promise<boolean> {
    return maintain(this.#table(queue), retention, this.#backlogMax);
  }

  async cancel(queue: string, ids: readonly string[]): Promise<number> {
    return (await this.#table(queue).update(ids, cancelled, { wakes: true })).length;
  }

  async redrive(queue: string, which: readonly string[] | number): Promise<number> {
    const table = this.#table(queue);
    const ids = typeof which === 'number' ? await table.first('dead', which) : which;
    return (await table.update(ids, redriven, { wakes: true })).length;
  }

  async purge(queue: string, state: FinishedJobState, limit: number): Promise<number> {
    const table = this.#table(queue);
    return table.delete([state], await table.first(state, limit));
  }

  async update(queue: string, ids: readonly string[], change: QueueJobChange): Promise<number> {
    return (await this.#table(queue).update(ids, (job, at) => updated(job, change, at), { wakes: true })).length;
  }

  delete(queue: string, ids: readonly string[]): Promise<number> {
    return this.#table(queue).delete(FINISHED_STATES, [...new Set(ids)]);
  }

  async setPaused(queue: string, isPaused: boolean): Promise<void> {
    const { directory, wakeUp } = this.#table(queue);
    await directory.commit([], [], isPaused ? [directory.put('paused', '')] : [directory.delete('paused'), wakeUp]);
  }

  get(queue: string, ids: readonly string[], valueMaxBytes?: number): Promise<readonly StoredQueueJob[]> {
    return getJobs(this.#table(queue), ids, valueMaxBytes);
  }

  list(
    queue: string,
    state: QueueJobState,
    limit: number,
    cursor?: string,
    valueMaxBytes?: number,
  ): ReturnType<QueueStore['list']> {
    return listJobs(this.#table(queue), state, limit, cursor, valueMaxBytes);
  }

  counts(queue: string, limit: number): Promise<QueueCounts> {
    return countJobs(this.#table(queue), limit);
  }

  waitingMs(queue: string): Promise<number> {
    return waitingMs(this.#table(queue));
  }

  append(queue: string, writes: readonly JournalWrite[]): Promise<readonly (number | undefined)[]> {
    return journals.append(this.#table(queue), writes);
  }

  post(queue: string, writes: readonly InboxWrite[]): Promise<readonly boolean[]> {
    return journals.post(this.#table(queue), writes);
  }

  load(queue: string, reads: readonly JournalRead[]): Promise<JournalPage> {
    return journals.load(this.#table(queue), reads);
  }

  /** Jumps from one name to the next. */
  async names(): Promise<readonly string[]> {
    const root = new Directory(this.#client, this.#root);
    const names: string[] = [];
    for (let from = ''; ; ) {
      const [first] = (await root.scan('', { limit: 1, from })).entries;
      if (first === undefined) return names;
      const name = first.key.slice(0, first.key.indexOf('/'));
      const used = await Promise.all(['job/', 'paused'].map((key) => root.scan(`${name}/${key}`, { limit: 0 })));
      if (used.some(({ count }) => count > 0)) names.push(decodeURIComponent(name));
      // This digit follows the slash.
      from = `${name}0`;
    }
  }

  wakeups(queue: string, signal: AbortSignal): AsyncIterable<void> {
    return this.#watch(queue, 'wake', signal);
  }

  endings(queue: string, signal: AbortSignal): AsyncIterable<void> {
    return this.#watch(queue, 'ended', signal);
  }

  async *#watch(queue: string, key: string, signal: AbortSignal): AsyncGenerator<void, void> {
    const { directory } = this.#table(queue);
    const { revision } = await directory.scan(key, { limit: 0 });
    // The key may have been written before this revision.
    yield;
    yield* directory.changes(key, revision, signal);
  }
}

/** Returns the ids of the rejected settlements. */
async function settle(table: JobTable, settlements: readonly QueueSettlement[], isLast: boolean): Promise<string[]> {
  const byId = new Map(settlements.map((settlement) => [settlement.id, settlement]));
  const result = ({ id }: Job): Operation[] => {
    const settlement = byId.get(id)!;
    const text = settlement.kind === 'complete' ? settlement.result : undefined;
    return text === undefined ? [] : [table.directory.put(`result/${id}`, text)];
  };
  const done = await table.update(idsOf(settlements), (job, at) => settled(job, byId.get(job.id)!, at), {
    // A worker that claims nothing will not take the jobs that it has returned or unblocked.
    wakes: isLast,
    also: result,
  });
  await Promise.all(done.map(({ id }) => restoreDedupeKey(table, byId.get(id)!)));
  return without(settlements, done);
}

/** If this loses a conflict, the job has started or another job has the key. */
async function restoreDedupeKey(table: JobTable, settlement: QueueSettlement): Promise<void> {
  const key = settlement.kind === 'release' ? settlement.dedupeKey : undefined;
  if (key === undefined) return;
  const onlyIf = [table.directory.isAt(dedupeKey(key), 0)];
  await table.tryUpdate(await table.load([settlement.id]), (job) => withDedupeKey(job, key), { wakes: false, onlyIf });
}

async function reclaim(table: JobTable, { claimId, ttlMs }: QueueClaimRequest): Promise<Job[]> {
  const prefix = stagePrefix('running');
  const ids: string[] = [];
  for (let from: string | undefined = ''; from !== undefined; ) {
    const { entries, count } = await table.directory.scan(prefix, { limit: RUNNING_PAGE, from });
    for (const { key, value } of entries) if (value === claimId) ids.push(idIn(key));
    from = count > entries.length ? `${entries.at(-1)!.key.slice(prefix.length)}\0` : undefined;
  }
  return table.update(ids, (job, at) => renewed(job, { id: job.id, claimId }, ttlMs, at), { wakes: false });
}

/** The running jobs are counted after the epoch is read, so the count is not too low while the epoch is unchanged. */
async function roomFor(
  { directory }: JobTable,
  { runningMax }: QueueClaimRequest,
): Promise<Pick<UpdateOptions, 'epoch'> & { readonly room: number }> {
  if (runningMax === undefined) return { room: CLAIM_MAX };
  const epoch = { key: 'claims', revision: (await directory.get('claims'))?.revision ?? 0 };
  return { room: runningMax - (await directory.scan(stagePrefix('running'), { limit: 0 })).count, epoch };
}

/** Workers compete for the first jobs. One that gets none of them tries the next ones. */
async function claimNext(table: JobTable, claim: QueueClaimRequest): Promise<Job[]> {
  for (let conflicts = 0; conflicts < CONFLICTS_MAX; conflicts++) {
    const { room, epoch } = await roomFor(table, claim);
    const limit = Math.min(claim.limit, CLAIM_MAX, room);
    if (limit <= 0) return [];
    const [paused, suspects, ready] = await Promise.all([
      table.directory.get('paused'),
      table.first('suspect', claim.acceptsSuspect ? 1 : 0),
      table.first('ready', limit),
    ]);
    const ids = [...new Set([...suspects, ...ready])].slice(0, limit);
    if (paused !== undefined || ids.length === 0) return [];
    const found = (await table.load(ids)).filter(({ job }) => job.stage === 'ready' || job.id === suspects[0]);
    const jobs = found.slice(0, fitting(found.map(({ job }) => job)).length);
    const { won } = await table.tryUpdate(jobs, (job, at) => claimed(job, claim, at), { wakes: false, epoch });
    if (won.length > 0) return won;
  }
  throw contended();
}

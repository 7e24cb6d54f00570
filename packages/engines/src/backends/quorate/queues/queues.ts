/**
 * Job queues in a Quorate cluster. A call reads its jobs, runs the transitions of the queue model, and writes many
 * jobs in one request, each on the condition that it is unchanged. `layout.ts` has the stored format.
 *
 * The cluster has no clock that a client can read, so delays and claims use the wall clocks of the callers. A wrong
 * clock can end a claim early, but the writes of an ended claim are still refused.
 */

import type { JobCondition } from '../../../ports/job-condition.ts';
import type { JobIndexSearch, JobPhase, UnindexedJob } from '../../../ports/job-index.ts';
import type {
  InboxResult,
  InboxWrite,
  JobReopening,
  JournalPage,
  JournalRead,
  JournalWrite,
  OutputWrite,
} from '../../../ports/journal-store.ts';
import type { ClaimWaiter, WakeupListener } from '../../../ports/queue-claims.ts';
import type {
  AddedIds,
  CancelledJobs,
  EndedJobState,
  Ending,
  FinishedJobState,
  FinishRange,
  KeyedJobs,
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
import { onlyIf } from '../../queue-model/condition.ts';
import type { Job } from '../../queue-model/job.ts';
import {
  cancelled,
  cancelledQueued,
  cancelledUnclaimed,
  redriven,
  renewed,
  updated,
} from '../../queue-model/transitions.ts';
import { endingIn } from '../../support/queues/ending-lines.ts';
import { ENDED_STATES } from '../../support/queues/queue-stages.ts';
import type { QuorateClient } from '../client.ts';
import { addJobs } from './adding.ts';
import { QuorateClaimWaiter } from './claim-waiter.ts';
import { claimJobs, settle, withPayloads } from './claims.ts';
import { Directory, type Entry } from './directory.ts';
import { wakeRevisions } from './handovers.ts';
import * as index from './job-index.ts';
import { JobTable } from './job-table.ts';
import * as journals from './journals.ts';
import { listDeadOfKey, listKey } from './keys.ts';
import { LastAdds } from './last-adds.ts';
import { idIn, LAYOUT } from './layout.ts';
import { dueInMs, maintain } from './maintenance.ts';
import { countJobs, getJobs, listJobs, waitingMs } from './reading.ts';
import { RunningJobs } from './running-jobs.ts';

const idsOf = (jobs: readonly { readonly id: string }[]): string[] => jobs.map(({ id }) => id);
const idsIn = (entries: readonly Entry[]): string[] => entries.map(({ key }) => idIn(key));

function without(all: readonly QueueClaim[], jobs: readonly Job[]): string[] {
  const excluded = new Set(idsOf(jobs));
  return idsOf(all).filter((id) => !excluded.has(id));
}

export class QuorateQueues implements QueueStore {
  readonly prefersBatches = true;
  readonly #env: EngineEnv;
  readonly #client: QuorateClient;
  readonly #root: string;
  readonly #backlogMax: number;
  readonly #lastAdds = new LastAdds();
  readonly #running = new RunningJobs();

  constructor(env: EngineEnv, client: QuorateClient, prefix: string, backlogMax: number) {
    this.#env = env;
    this.#client = client;
    this.#root = `${prefix}/queue/${LAYOUT}/`;
    this.#backlogMax = backlogMax;
  }

  #table(queue: string): JobTable {
    const directory = new Directory(this.#client, `${this.#root}${encodeURIComponent(queue)}/`);
    return new JobTable(this.#env, directory, this.#running);
  }

  async add(queue: string, jobs: readonly NewQueueJob[]): Promise<AddedIds> {
    return jobs.length === 0 ? [] : addJobs(this.#table(queue), jobs, this.#backlogMax, this.#lastAdds.of(queue));
  }

  async exchange(
    queue: string,
    settlements: readonly QueueSettlement[],
    claim?: QueueClaimRequest,
  ): Promise<QueueExchange> {
    const table = this.#table(queue);
    const settling = settle(table, settlements, claim === undefined);
    // Completing a job makes no other job claimable, so the claim normally runs concurrently with completions. With
    // `runningMax`, the claim must wait for them, because they lower the number of running jobs.
    if (claim?.runningMax !== undefined || settlements.some(({ kind }) => kind !== 'complete')) await settling;
    const claiming = claim === undefined ? [] : claimJobs(table, claim);
    // The next due time is read after the settlements, which can change it, but concurrently with the claim. It may
    // therefore miss the expiry of the newly claimed jobs, so the return statement also considers `claim.ttlMs`.
    const nextDue = settling.then(() => dueInMs(table));
    // Wait for `claiming` even if `nextDue` fails. Otherwise the claim could still be in flight when the worker retries
    // this call, and the retry would miss the claimed jobs.
    await Promise.allSettled([nextDue, claiming]);
    const rejected = without(settlements, await settling);
    const due = await nextDue;
    const jobs = await withPayloads(table, await claiming, claim);
    return { jobs, rejected, dueInMs: jobs.length === 0 ? due : Math.min(due ?? Infinity, claim!.ttlMs) };
  }

  async extend(queue: string, claims: readonly QueueClaim[], ttlMs: number): Promise<QueueExtension> {
    const byId = new Map(claims.map((claim) => [claim.id, claim]));
    const table = this.#table(queue);
    const held = await table.update(
      idsOf(claims),
      (job, at) => renewed(job, byId.get(job.id)!, ttlMs, at),
      { wakes: false, keepsOrder: true },
      (id) => table.running.get(byId.get(id)!),
    );
    return { lost: without(claims, held), cancelled: idsOf(held.filter(({ cancelling }) => cancelling)) };
  }

  maintain(queue: string, retention: QueueRetention): Promise<boolean> {
    return maintain(this.#table(queue), retention);
  }

  async cancel(queue: string, ids: readonly string[], only?: CancelledJobs, condition?: JobCondition): Promise<number> {
    const table = this.#table(queue);
    if (typeof only !== 'object') {
      const transition = onlyIf(condition, only === 'queued' ? cancelledQueued : cancelled);
      return (await table.update(ids, transition, { wakes: true })).length;
    }
    const { result } = only;
    const jobs = await table.update(ids, (job, at) => cancelledUnclaimed(job, result, at), {
      wakes: true,
      also: ({ id }) => [table.directory.put(`result/${id}`, result)],
    });
    return jobs.length;
  }

  async redrive(queue: string, which: readonly string[] | number, condition?: JobCondition): Promise<number> {
    const table = this.#table(queue);
    const ids = typeof which === 'number' ? idsIn(await table.first('dead', which)) : which;
    return (await table.update(ids, onlyIf(condition, redriven), { wakes: true })).length;
  }

  async purge(queue: string, state: EndedJobState, limit: number): Promise<number> {
    const table = this.#table(queue);
    return table.delete([state], idsIn(await table.first(state, limit)));
  }

  async update(queue: string, ids: readonly string[], change: QueueJobChange): Promise<number> {
    return (await this.#table(queue).update(ids, (job, at) => updated(job, change, at), { wakes: true })).length;
  }

  delete(queue: string, ids: readonly string[], state?: FinishedJobState, condition?: JobCondition): Promise<number> {
    return this.#table(queue).delete(state === undefined ? ENDED_STATES : [state], [...new Set(ids)], condition);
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
    range?: FinishRange,
  ): ReturnType<QueueStore['list']> {
    return listJobs(this.#table(queue), state, limit, cursor, valueMaxBytes, range);
  }

  listKey(queue: string, key: string, limit: number, cursor?: string): Promise<KeyedJobs> {
    return listKey(this.#table(queue), key, limit, cursor);
  }

  listDeadOfKey(queue: string, key: string, limit: number, cursor?: string): Promise<KeyedJobs> {
    return listDeadOfKey(this.#table(queue), key, limit, cursor);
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

  post(queue: string, writes: readonly InboxWrite[], condition?: JobCondition): Promise<readonly InboxResult[]> {
    return journals.post(this.#table(queue), writes, condition);
  }

  load(queue: string, reads: readonly JournalRead[]): Promise<JournalPage> {
    return journals.load(this.#table(queue), reads);
  }

  appendOutput(queue: string, writes: readonly OutputWrite[]): Promise<readonly boolean[]> {
    return journals.appendOutput(this.#table(queue), writes);
  }

  reopen(queue: string, reopening: JobReopening, condition?: JobCondition): Promise<boolean> {
    return journals.reopen(this.#table(queue), reopening, condition);
  }

  search(queue: string, search: JobIndexSearch, limit: number): Promise<readonly string[]> {
    return index.search(this.#table(queue), search, limit);
  }

  countPhase(queue: string, phase: JobPhase, limit: number): Promise<number> {
    return index.countPhase(this.#table(queue), phase, limit);
  }

  addToIndex(queue: string, jobs: readonly UnindexedJob[]): Promise<void> {
    return index.addToIndex(this.#table(queue), jobs);
  }

  /** Lists the queues that have jobs or are paused. It reads one key of each queue and skips the rest. */
  async names(): Promise<readonly string[]> {
    const root = new Directory(this.#client, this.#root);
    const names: string[] = [];
    for (let from = ''; ;) {
      const [first] = (await root.scan('', { limit: 1, from })).entries;
      if (first === undefined) return names;
      const name = first.key.slice(0, first.key.indexOf('/'));
      const used = await Promise.all(['job/', 'paused'].map((key) => root.scan(`${name}/${key}`, { limit: 0 })));
      if (used.some(({ count }) => count > 0)) names.push(decodeURIComponent(name));
      // "0" is the character after "/", so this skips all keys of that queue.
      from = `${name}0`;
    }
  }

  async *wakeups(queue: string, signal: AbortSignal): AsyncGenerator<void, void> {
    for await (const _ of wakeRevisions(this.#table(queue), signal)) yield;
  }

  claimWaiter(queue: string, listener: WakeupListener): ClaimWaiter {
    return new QuorateClaimWaiter(this.#env, this.#table(queue), listener);
  }

  endings(queue: string, signal: AbortSignal): AsyncIterable<readonly Ending[] | undefined> {
    return this.#watch(queue, 'ended', signal);
  }

  async *outputs(queue: string, signal: AbortSignal): AsyncGenerator<void, void> {
    for await (const _ of this.#watch(queue, 'emitted', signal)) yield;
  }

  /**
   * Yields the jobs that have changed, by watching the cluster keys that start with `key`. The value of such a key is
   * either a list of job ids, or one id with that job's result. Yields undefined if any job may have changed: once at
   * the start, and whenever a value is empty.
   */
  async *#watch(queue: string, key: string, signal: AbortSignal): AsyncGenerator<Ending[] | undefined, void> {
    const { directory } = this.#table(queue);
    const { revision } = await directory.scan('paused', { limit: 0 });
    // The watch misses writes before this revision, so listeners are first told that any job may have changed.
    yield undefined;
    const named = (value: string): Ending[] => (value.includes(' ') ? [endingIn(value)] : value.split(','));
    for await (const values of directory.values(key, revision, signal))
      yield values.includes('') ? undefined : values.flatMap(named);
  }
}

/**
 * Job queues in MySQL and MariaDB. `transitions.ts` has the stored format, and `job-table.ts` the rules for locking.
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
  UnclaimedEnd,
} from '../../../ports/journal-store.ts';
import type {
  AddedIds,
  CancelledJobs,
  EndedJobState,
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
  StateLimits,
  StoredQueueJob,
} from '../../../ports/queue-store.ts';
import { MERGED_COUNT_MAX } from '../../../ports/queue-store.ts';
import { randomId } from '../../../runtime/random-id.ts';
import type { LeaseConnection } from '../../sql/lease-connection.ts';
import type { Lane } from '../../sql/reserved-connection.ts';
import type { MysqlClient, Query } from '../client.ts';
import { queryWithin } from '../driver/in-transaction.ts';
import { endIfStalled } from '../driver/session-timeouts.ts';
import { ALL, INSERT } from '../expressions.ts';
import { LocalWakeups } from '../wakeups.ts';
import { claimNext, extend, reclaim, settle } from './claims.ts';
import { meeting } from './condition.ts';
import { mergedSelects } from './counting.ts';
import { post } from './inboxes.ts';
import * as index from './job-index.ts';
import { byId, bySeq, JobTable } from './job-table.ts';
import * as journals from './journals.ts';
import { deleteFinished, maintain, purge } from './maintenance.ts';
import { appendOutput } from './outputs.ts';
import type { Previews } from './previews.ts';
import { Producer, type ProducerOptions } from './producer.ts';
import { countJobs, getJobs, listDeadOfKey, listJobs, listKey, waitingMs } from './reading.ts';
import { CANCELLED, CANCELLED_UNCLAIMED, IS_QUEUED, REDRIVEN, updated } from './transitions.ts';

export interface MysqlQueueOptions extends ProducerOptions {
  readonly connection: LeaseConnection<MysqlClient>;
  readonly previews: Previews;
  /**
   * Returns the query function for one kind of worker statement. Unlike `query`, it can use the pool connection that
   * `reserved-connection.ts` keeps checked out for urgent statements.
   */
  queryIn(lane: Lane): Query;
}

const IS_UNCLAIMED = `${IS_QUEUED} and last_start is null`;

export class MysqlQueues implements QueueStore<MysqlClient> {
  readonly prefersBatches = true;
  readonly #options: MysqlQueueOptions;
  readonly #producer: Producer;
  readonly #mergedQuery: Query;
  readonly #workerQuery: Query;
  readonly #renewalQuery: Query;
  readonly #local: LocalWakeups;

  constructor(options: MysqlQueueOptions) {
    this.#options = options;
    this.#local = new LocalWakeups(options.env, options.connection);
    this.#producer = new Producer(options);
    this.#mergedQuery = mergedSelects(options.query);
    this.#workerQuery = options.queryIn('other');
    this.#renewalQuery = options.queryIn('renewal');
  }

  #table(queue: string, query: Query = this.#options.query): JobTable {
    return new JobTable(query, this.#options.tables, queue);
  }

  #counting(queue: string, limit: number): JobTable {
    return this.#table(queue, limit <= MERGED_COUNT_MAX ? this.#mergedQuery : undefined);
  }

  async add(queue: string, jobs: readonly NewQueueJob[], tx?: MysqlClient): Promise<AddedIds> {
    if (tx !== undefined) return this.#producer.addWithin(tx, queue, jobs);
    const ids = await this.#producer.add(queue, jobs);
    this.#local.notify(queue);
    return ids;
  }

  async exchange(
    queue: string,
    settlements: readonly QueueSettlement[],
    claim?: QueueClaimRequest,
  ): Promise<QueueExchange> {
    const table = this.#table(queue, this.#workerQuery);
    const preview = this.#options.previews.take(queue, settlements.length === 0 ? claim : undefined);
    const rejected = await settle(
      table,
      await journals.withStoredRecords(table, settlements),
      randomId(this.#options.env),
    );
    // The settlements may have made jobs claimable. This worker is not claiming any, so other workers are woken.
    if (claim === undefined && settlements.length > 0) this.#local.notify(queue);
    const jobs = claim?.isRepeat === true ? await reclaim(table, claim) : [];
    if (jobs.length > 0) return { ...(await claimNext(table)), jobs, rejected };
    return { ...(await claimNext(table, claim, preview)), rejected };
  }

  extend(queue: string, claims: readonly QueueClaim[], ttlMs: number): Promise<QueueExtension> {
    return extend(this.#table(queue, this.#renewalQuery), claims, ttlMs);
  }

  async completeWithin(
    tx: MysqlClient,
    queue: string,
    claim: QueueClaim,
    result: string | undefined,
    idleMaxMs?: number,
  ): Promise<boolean> {
    await endIfStalled(tx, idleMaxMs);
    const table = await this.#table(queue, queryWithin(tx)).forJob(claim.id);
    return (await settle(table, [{ ...claim, kind: 'complete', result }], randomId(this.#options.env))).length === 0;
  }

  append(queue: string, writes: readonly JournalWrite[], ttlMs: number): Promise<readonly (number | undefined)[]> {
    return journals.append(this.#table(queue, this.#workerQuery), writes, ttlMs);
  }

  async appendWithin(tx: MysqlClient, queue: string, write: JournalWrite, idleMaxMs: number): Promise<boolean> {
    await endIfStalled(tx, idleMaxMs);
    return journals.appendWithin(await this.#table(queue, queryWithin(tx)).forJob(write.id), write);
  }

  async post(queue: string, writes: readonly InboxWrite[], condition?: JobCondition): Promise<readonly InboxResult[]> {
    const posted = await post(this.#table(queue), writes, condition);
    this.#local.notify(queue);
    return posted;
  }

  appendOutput(queue: string, writes: readonly OutputWrite[], ttlMs: number): Promise<readonly boolean[]> {
    return appendOutput(this.#table(queue, this.#workerQuery), writes, ttlMs);
  }

  async reopen(queue: string, reopening: JobReopening, condition?: JobCondition): Promise<boolean> {
    const isReopened = await journals.reopen(this.#table(queue), reopening, condition);
    this.#local.notify(queue);
    return isReopened;
  }

  async reopenEach(queue: string, reopenings: readonly JobReopening[], condition?: JobCondition): Promise<number> {
    const count = await journals.reopenEach(this.#table(queue), reopenings, condition);
    this.#local.notify(queue);
    return count;
  }

  search(queue: string, search: JobIndexSearch, limit: number): Promise<readonly string[]> {
    return index.search(this.#table(queue), search, limit);
  }

  countPhase(queue: string, phase: JobPhase, limit: number): Promise<number> {
    return index.countPhase(this.#counting(queue, limit), phase, limit);
  }

  addToIndex(queue: string, jobs: readonly UnindexedJob[]): Promise<void> {
    return index.addToIndex(this.#table(queue), jobs);
  }

  load(queue: string, reads: readonly JournalRead[]): Promise<JournalPage> {
    return journals.load(this.#table(queue, this.#workerQuery), reads);
  }

  jobsOfKey(queue: string, key: string, limit: number): Promise<readonly string[]> {
    return journals.jobsOfKey(this.#table(queue, this.#workerQuery), key, limit);
  }

  async payloadWithin(tx: MysqlClient, queue: string, id: string): Promise<string | undefined> {
    return journals.payloadWithin(this.#table(queue, queryWithin(tx)), id);
  }

  maintain(queue: string, retention: QueueRetention): Promise<boolean> {
    return maintain(this.#table(queue, this.#workerQuery), retention);
  }

  async cancel(queue: string, ids: readonly string[], only?: CancelledJobs, condition?: JobCondition): Promise<number> {
    const table = this.#table(queue);
    const given = byId(ids);
    const count = await (typeof only === 'object'
      ? table.update({ given, where: IS_UNCLAIMED }, CANCELLED_UNCLAIMED, { result: only.result })
      : table.update(
          { given, where: meeting(only === 'queued' ? IS_QUEUED : `(${IS_QUEUED} or stage = 'running')`, condition) },
          CANCELLED,
        ));
    this.#local.notify(queue);
    return count;
  }

  async cancelEach(queue: string, ends: readonly UnclaimedEnd[]): Promise<number> {
    const given = { by: 'id', columns: ['new_result'], rows: ends.map(({ id, result }) => [id, result]) } as const;
    const set = { ...CANCELLED_UNCLAIMED, result: 'new_result' };
    const count = await this.#table(queue).update({ given, where: IS_UNCLAIMED }, set);
    this.#local.notify(queue);
    return count;
  }

  async redrive(queue: string, which: readonly string[] | number, condition?: JobCondition): Promise<number> {
    const table = this.#table(queue);
    const oldest = `select seq from ${table.inStage('dead')} order by due_at, seq limit ?`;
    const given =
      typeof which === 'number'
        ? bySeq((await table.query(oldest, [table.queue, which])).rows.map(({ seq }) => Number(seq)))
        : byId(which);
    const count = await table.update({ given, where: meeting(`stage = 'dead'`, condition) }, REDRIVEN);
    this.#local.notify(queue);
    return count;
  }

  purge(queue: string, state: EndedJobState, limit: number): Promise<number> {
    return purge(this.#table(queue), state, limit);
  }

  async update(queue: string, ids: readonly string[], change: QueueJobChange): Promise<number> {
    const count = await this.#table(queue).update({ given: byId(ids), where: IS_QUEUED }, updated(change));
    this.#local.notify(queue);
    return count;
  }

  delete(queue: string, ids: readonly string[], state?: FinishedJobState, condition?: JobCondition): Promise<number> {
    return deleteFinished(this.#table(queue), ids, state, condition);
  }

  async setPaused(queue: string, isPaused: boolean): Promise<void> {
    const { query, tables, queue: name } = this.#table(queue);
    const sql = `${INSERT} into ${tables.queue} (name, paused) values (?, ?) on duplicate key update paused = ?`;
    await query(sql, [name, Number(isPaused), Number(isPaused)]);
    this.#local.notify(queue);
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

  counts(queue: string, limit: number, enough?: StateLimits): Promise<QueueCounts> {
    return countJobs(this.#counting(queue, limit), limit, enough);
  }

  waitingMs(queue: string): Promise<number> {
    return waitingMs(this.#table(queue, this.#mergedQuery));
  }

  /** Lists the queue names. With `group by`, the server skips through the index instead of reading every job. */
  async names(): Promise<readonly string[]> {
    const { query, tables } = this.#options;
    const sql = `(select queue from ${tables.queueJob} force index (by_stage) group by queue)
union (select name from ${tables.queue} where paused) ${ALL}`;
    return (await query(sql)).rows.map(({ queue }) => String(queue));
  }

  wakeups(queue: string, signal: AbortSignal): AsyncIterable<void> {
    return this.#local.listen(queue, signal);
  }
}

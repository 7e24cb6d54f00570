/** Job queues in PostgreSQL. `statements.ts` has the SQL, and `tables.ts` the stored format. */

import { LruMap } from '@quorate/patterns/resilience';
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
  EndedJobState,
  FinishedJobState,
  KeyedJobs,
  NewQueueJob,
  QueueClaim,
  QueueClaimRequest,
  QueueCounts,
  QueueExchange,
  QueueExtension,
  QueueJobChange,
  QueueJobState,
  QueuePin,
  QueueRetention,
  QueueSettlement,
  QueueStore,
  StoredQueueJob,
  UnclaimedCancellation,
} from '../../../ports/queue-store.ts';
import { MERGED_COUNT_MAX } from '../../../ports/queue-store.ts';
import { UsedIdsError } from '../../../ports/used-ids.ts';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import type { Warnings } from '../../../runtime/warnings.ts';
import { inLockOrder, mayCollide, untilUnlocked } from '../../sql/colliding-jobs.ts';
import { termPrefixOf } from '../../sql/job-index.ts';
import type { LeaseConnection } from '../../sql/lease-connection.ts';
import { AddBatcher } from '../../support/add-batcher.ts';
import { CLAIM_MAX, invalidCursor, jobStopping } from '../../support/queue-limits.ts';
import { isOnePlainJob } from '../../support/queue-short-paths.ts';
import { type PostgresClient, type Query, queryOf } from '../client.ts';
import { type BatchQuery, batchQuery } from '../driver/automatic-prepares.ts';
import { queryWithin } from '../driver/in-transaction.ts';
import { isNull } from '../driver/rows.ts';
import { isLockTimeout } from '../errors.ts';
import type { Tables } from '../schema.ts';
import type { Wakeups } from '../wakeups.ts';
import { BATCH_MIN } from './batches.ts';
import { claimedIn, fieldsIn, summaryIn } from './claimed-jobs.ts';
import { type ListsRow, listsIn } from './claimed-lists.ts';
import { mergedByQueue } from './counting.ts';
import { dependsOn, ENDINGS, ExchangeStatements } from './exchange.ts';
import { type Floors, ScanFloors } from './floors.ts';
import { ascii } from './fragments.ts';
import { PostgresJobIndex } from './job-index.ts';
import { OUTPUTS, PostgresJournals } from './journals.ts';
import { pinExpiry, pinStatement } from './pins.ts';
import { ReadingStatements, STORED_STATES } from './reading.ts';
import { byId, claimIdsById, inOrderOf, listIn, rowOfJob, type StoredRow, settlingOf, storedOf } from './rows.ts';
import { QueueStatements } from './statements.ts';

export interface PostgresQueueOptions {
  readonly env: EngineEnv;
  readonly warnings: Warnings;
  readonly client: PostgresClient;
  readonly connection: LeaseConnection<PostgresClient>;
  readonly tables: Tables;
  readonly wakeups: Wakeups;
  readonly prepares: boolean | undefined;
}

/** How long a statement waits for a row lock before it gives its connection back. Batches also wait for each other. */
const LOCK_TIMEOUT_MS = 50;
const BATCH_LOCK_TIMEOUT_MS = 2000;
const REMEMBERED_QUEUES_MAX = 1000;

const CURSOR = /^([a-z-]+) (-?[0-4]?\d{1,18}) (\d{4,5}-\d\d-\d\dT[\d:.+-]+) (\d{1,18})$/;

const KEY_CURSOR = /^(line|slot) (-?infinity|\d{4,5}-\d\d-\d\dT[\d:.+-]+) (\d{1,18})$/;

/** A claim with `versions` may write to the journals of its jobs, which needs the claim in their rows. */
const mayBatch = ({ limit, versions, runningMax }: QueueClaimRequest, floors: Floors | undefined): boolean =>
  limit >= BATCH_MIN && versions === undefined && runningMax === undefined && floors?.allowsBatches !== false;

export class PostgresQueues implements QueueStore<PostgresClient> {
  readonly limitsRunning: boolean = true;
  readonly hasIntake: boolean = true;
  readonly #env: EngineEnv;
  readonly #tables: Tables;
  readonly #sql: QueueStatements;
  readonly #exchanges: ExchangeStatements;
  readonly #reading: ReadingStatements;
  readonly #journals: PostgresJournals;
  readonly #index: PostgresJobIndex;
  readonly #floors: ScanFloors;
  readonly #warnings: Warnings;
  /** For the application's calls. */
  readonly #query: Query;
  readonly #mergedQuery: Query;
  /** For workers. These can use the reserved connection. */
  readonly #workerQuery: Query;
  /** Like these two, for frequent statements, which take as long to plan as to run. */
  readonly #batchQuery: BatchQuery;
  readonly #workerBatchQuery: BatchQuery;
  readonly #renewalQuery: Query;
  /** The queues from which this process has claimed a job with a key. The others get a simpler statement. */
  readonly #keyed = new LruMap<true>(REMEMBERED_QUEUES_MAX);
  /** Whether a queue's last claim found too few jobs for a batch. Its next claim then gets a simpler statement. */
  readonly #isNearlyEmpty = new LruMap<boolean>(REMEMBERED_QUEUES_MAX);
  readonly #batcher: AddBatcher;
  readonly #wakeups: Wakeups;
  /** False once the default isolation level is known to be `read committed`. */
  #needsPins = true;

  constructor({ env, warnings, client, connection, tables, wakeups, prepares }: PostgresQueueOptions) {
    this.#env = env;
    this.#tables = tables;
    this.#reading = new ReadingStatements(tables);
    this.#sql = new QueueStatements(tables);
    this.#exchanges = new ExchangeStatements(tables);
    this.#warnings = warnings;
    this.#query = queryOf(client, 'client', { warnings });
    this.#mergedQuery = mergedByQueue(this.#query);
    this.#workerQuery = queryOf(client, 'client', { warnings, route: connection.route('other') });
    this.#batchQuery = batchQuery({ env, warnings, client, prepares });
    this.#workerBatchQuery = batchQuery({ env, warnings, client, prepares }, connection.route('other'));
    this.#index = new PostgresJobIndex(tables, this.#query);
    this.#journals = new PostgresJournals(tables, {
      worker: this.#workerQuery,
      workerBatch: this.#workerBatchQuery,
      applicationBatch: this.#batchQuery,
    });
    this.#floors = new ScanFloors(env, this.#workerQuery, this.#sql.probe());
    this.#batcher = new AddBatcher(env, (queue, jobs) => this.#add(queue, jobs));
    this.#renewalQuery = queryOf(client, 'client', { warnings, route: connection.route('renewal') });
    this.#wakeups = wakeups;
  }

  add(queue: string, jobs: readonly NewQueueJob[], tx?: PostgresClient): Promise<AddedIds> {
    return tx === undefined ? this.#batcher.add(queue, jobs) : this.#add(queue, jobs, tx);
  }

  async #add(queue: string, jobs: readonly NewQueueJob[], tx?: PostgresClient): Promise<AddedIds> {
    const insertion = this.#insertion(queue, jobs, tx !== undefined);
    const [row] = await (tx === undefined
      ? this.#insert(jobs, insertion)
      : queryWithin(tx, this.#warnings)(...insertion));
    if (row?.['stopping'] === true) throw jobStopping();
    if (!isNull(row?.['used'])) throw new UsedIdsError(new Map(listIn<[string, string]>(row?.['used'])));
    if (tx === undefined) this.#wakeups.notify(queue);
    else this.#wakeups.notifyAfterTransaction(queue);
    const kept = listIn<{ dedupe_key: string; id: string }>(row?.['kept']);
    const ids = new Map<string | undefined, string>(kept.map((each) => [each.dedupe_key, each.id]));
    const named = new Set(listIn<string>(row?.['named']));
    return jobs.map(({ id, dedupeKey, isNamed }) =>
      isNamed && !named.has(id) ? undefined : (ids.get(dedupeKey) ?? id),
    );
  }

  #insert(jobs: readonly NewQueueJob[], insertion: Parameters<Query>): ReturnType<Query> {
    // Without duplicates to look for, the statement reads no table, so its plan suits any size.
    const query = this.#batchQuery(jobs.some(mayCollide) ? jobs.length : 0);
    return untilUnlocked(this.#env, 'PostgreSQL', () =>
      query(...insertion).catch((error: unknown) => (isLockTimeout(error) ? 'locked' : Promise.reject(error))),
    );
  }

  #insertion(queue: string, jobs: readonly NewQueueJob[], isWithin: boolean): Parameters<Query> {
    const [first] = jobs;
    if (isOnePlainJob(jobs))
      return [this.#sql.addPlain(), [queue, first!.id, first!.priority, first!.data, first!.options ?? null]];
    const sorted = inLockOrder(jobs);
    const rows = sorted.map(({ job, offsetUs }) => rowOfJob(job, offsetUs));
    const timeoutMs = jobs.length === 1 ? LOCK_TIMEOUT_MS : BATCH_LOCK_TIMEOUT_MS;
    const isIndexed = jobs.some(({ terms }) => terms !== undefined);
    const statement = this.#sql.add({
      mayCollide: jobs.some(mayCollide),
      replacesCancelled: jobs.some((job) => job.replacesCancelled),
      hasFingerprints: jobs.some((job) => job.fingerprint !== undefined),
      lockTimeoutMs: isWithin ? undefined : timeoutMs,
      isIndexed,
    });
    const payloads = `[${sorted.map(({ job }) => job.data)}]`;
    return [statement, [queue, JSON.stringify(rows), payloads, ...(isIndexed ? [termPrefixOf(queue)] : [])]];
  }

  async exchange(
    queue: string,
    settlements: readonly QueueSettlement[],
    claim?: QueueClaimRequest,
  ): Promise<QueueExchange> {
    if (claim?.isRepeat === true) {
      const jobs = claimedIn(await this.#workerQuery(this.#exchanges.reclaim(), [queue, claim.claimId, claim.ttlMs]));
      if (jobs.length > 0) return { ...(await this.exchange(queue, settlements)), jobs };
    }
    if (claim !== undefined && settlements.length >= BATCH_MIN && this.#keyed.get(queue) !== true) {
      // The claim needs a recent snapshot. It would otherwise lock the jobs that others have claimed meanwhile.
      const settling = this.#exchange(queue, settlements, undefined);
      if (dependsOn(claim, settlements)) await settling;
      const claiming = this.#exchange(queue, [], claim);
      // If one fails, the repeated request must find what the other has done.
      await Promise.allSettled([settling, claiming]);
      const { rejected, hasKeptNone } = await settling;
      return { ...(await claiming), rejected, hasKeptNone };
    }
    const response = await this.#exchange(queue, settlements, claim);
    // This worker will not take the jobs that it has returned or unblocked.
    if (claim === undefined && settlements.length > 0) this.#wakeups.notify(queue);
    return response;
  }

  async #exchange(
    queue: string,
    settlements: readonly QueueSettlement[],
    claim: QueueClaimRequest | undefined,
  ): Promise<QueueExchange> {
    const wanted = claim && [
      claim.claimId,
      claim.ttlMs,
      Math.min(claim.limit, CLAIM_MAX),
      claim.acceptsSuspect ? 1 : 0,
      ...(claim.keyQueue === undefined ? [] : [claim.keyQueue]),
    ];
    const [settling, floors] = [settlingOf(settlements), this.#floors.of(queue)];
    const checksLists = settling === 'mixed' && settlements.some(({ follows }) => follows !== undefined);
    const passesSlots = settling !== 'none' && claim !== undefined && this.#keyed.get(queue) === true;
    const statement = this.#exchanges.exchange({
      settling,
      checksLists,
      restarts: settlements.some((each) => each.kind === 'release' && each.restart !== undefined),
      hasClaim: claim !== undefined,
      readsLists: claim?.keyQueue !== undefined,
      mayBatch: claim !== undefined && !passesSlots && !this.#isNearlyEmpty.get(queue) && mayBatch(claim, floors),
      runningMax: claim?.runningMax,
      versions: [0, ...(claim?.versions ?? [])],
      passesSlots,
      floors,
    });
    const lookups = checksLists || passesSlots ? settlements.length : 0;
    const query = floors === undefined ? this.#workerBatchQuery(lookups) : this.#workerQuery;
    const given = settling === 'mixed' ? byId(settlements) : claimIdsById(settlements);
    const rows = await query(statement, [queue, given, ...(wanted ?? [])]);
    const row = summaryIn(rows);
    if (row['awaited'] === true) this.#wakeups.notify(ENDINGS + queue);
    const settledIds = fieldsIn(row['settled']);
    const settled = settledIds.length === settlements.length ? undefined : new Set(settledIds);
    const isSettled = ({ id }: QueueClaim): boolean => settled?.has(id) ?? true;
    if (settling === 'mixed') await this.#restoreDedupeKeys(queue, settlements.filter(isSettled));
    const [picked, claimed] = [fieldsIn(row['ids']), claimedIn(rows)];
    this.#floors.exchanged(queue, claimed.length);
    if (claimed.some(({ key }) => key !== undefined)) this.#keyed.set(queue, true);
    if (claim !== undefined) this.#isNearlyEmpty.set(queue, claimed.length < Math.min(claim.limit, BATCH_MIN));
    const lists = listsIn(listIn<ListsRow>(row['lists']));
    const dueInMs = isNull(row['due']) ? undefined : Math.max(0, Number(row['due']));
    return {
      jobs: inOrderOf(
        picked,
        lists.size === 0 ? claimed : claimed.map((job) => ({ lists: lists.get(job.id), ...job })),
      ),
      rejected: settlements.filter((each) => !isSettled(each)).map(({ id }) => id),
      // A job that changed just before it was locked is left for the next claim.
      dueInMs: claimed.length < picked.length ? 0 : dueInMs,
      hasKeptNone: settling === 'deletions' && settled === undefined,
      // Without notifications, the next claim is the quickest way to find new jobs.
      isDrained: row['drained'] === true && this.#wakeups.reaches(queue),
    };
  }

  /** It is a statement of its own, because a conflict over a key must not fail the exchange. */
  async #restoreDedupeKeys(queue: string, settled: readonly QueueSettlement[]): Promise<void> {
    const ids = new Map<string, string>();
    for (const each of settled)
      if (each.kind === 'release' && each.dedupeKey !== undefined) ids.set(each.dedupeKey, each.id);
    if (ids.size === 0) return;
    const keys = JSON.stringify(Object.fromEntries([...ids].map(([key, id]) => [id, key])));
    await this.#workerQuery(this.#sql.restoreDedupeKeys(LOCK_TIMEOUT_MS), [queue, keys]).catch(() => {});
  }

  async pin(queue: string, claim: QueueClaim, { ttlMs, maxMs, isForced }: QueuePin): Promise<boolean> {
    if (!this.#needsPins && !isForced) return false;
    const [row] = await this.#workerQuery(pinStatement(this.#tables), [queue, byId([claim]), ttlMs, maxMs, isForced]);
    this.#needsPins = row?.['needed'] === true;
    return row?.['pinned'] === true;
  }

  async extend(queue: string, claims: readonly QueueClaim[], ttlMs: number): Promise<QueueExtension> {
    const [row] = await this.#renewalQuery(this.#sql.extend(claims.some(({ isPinned }) => isPinned)), [
      queue,
      byId(claims),
      ttlMs,
    ]);
    const held = listIn<{ id: string; cancelling: boolean }>(row?.['held']);
    const ids = new Set(held.map(({ id }) => id));
    return {
      lost: claims.filter(({ id }) => !ids.has(id)).map(({ id }) => id),
      cancelled: held.filter(({ cancelling }) => cancelling).map(({ id }) => id),
    };
  }

  async completeWithin(
    tx: PostgresClient,
    queue: string,
    claim: QueueClaim,
    result: string | undefined,
    idleMaxMs?: number,
  ): Promise<boolean> {
    const given = byId([{ ...claim, kind: 'complete', result }]);
    return (await queryWithin(tx, this.#warnings)(this.#exchanges.settle(idleMaxMs), [queue, given])).length > 0;
  }

  append(queue: string, writes: readonly JournalWrite[], ttlMs: number): Promise<readonly (number | undefined)[]> {
    return this.#journals.append(queue, writes, ttlMs);
  }

  appendWithin(tx: PostgresClient, queue: string, write: JournalWrite, idleMaxMs: number): Promise<boolean> {
    return this.#journals.appendWithin(queryWithin(tx, this.#warnings), queue, write, idleMaxMs);
  }

  post(queue: string, writes: readonly InboxWrite[]): Promise<readonly InboxResult[]> {
    return this.#journals.post(queue, writes, () => this.#wakeups.notify(queue));
  }

  appendOutput(queue: string, writes: readonly OutputWrite[]): Promise<readonly boolean[]> {
    return this.#journals.appendOutput(queue, writes, () => this.#wakeups.notify(OUTPUTS + queue));
  }

  async announceReply(queue: string): Promise<void> {
    this.#wakeups.notify(OUTPUTS + queue);
  }

  async reopen(queue: string, reopening: JobReopening): Promise<boolean> {
    return (await this.reopenEach(queue, [reopening])) > 0;
  }

  reopenEach(queue: string, reopenings: readonly JobReopening[]): Promise<number> {
    const given = Object.fromEntries(reopenings.map((each) => [each.id, each]));
    return this.#change(this.#sql.reopen(), queue, JSON.stringify(Object.keys(given)), JSON.stringify(given));
  }

  search(queue: string, search: JobIndexSearch, limit: number): Promise<readonly string[]> {
    return this.#index.search(queue, search, limit);
  }

  countPhase(queue: string, phase: JobPhase, limit: number): Promise<number> {
    return this.#index.countPhase(queue, phase, limit, this.#counting(limit));
  }

  addToIndex(queue: string, jobs: readonly UnindexedJob[]): Promise<void> {
    return this.#index.addToIndex(queue, jobs);
  }

  load(_queue: string, reads: readonly JournalRead[]): Promise<JournalPage> {
    return this.#journals.load(reads);
  }

  jobsOfKey(queue: string, key: string, limit: number): Promise<readonly string[]> {
    return this.#journals.jobsOfKey(queue, key, limit);
  }

  payloadWithin(tx: PostgresClient, queue: string, id: string): Promise<string | undefined> {
    return this.#journals.payloadWithin(queryWithin(tx, this.#warnings), queue, id);
  }

  async maintain(queue: string, retention: QueueRetention): Promise<boolean> {
    const statement = this.#sql.maintain(retention, this.#floors.of(queue));
    const { keepMs, keepDeadMs, keepIdsMs = keepMs } = retention;
    const [row] = await this.#workerQuery(statement, [queue, keepMs, keepDeadMs, keepIdsMs]);
    if (row?.['pins'] === true) await this.#workerQuery(pinExpiry(this.#tables), [queue]);
    if (row?.['batches'] === true) await this.#workerQuery(this.#sql.expireBatches(), [queue]);
    return row?.['more'] === true;
  }

  cancel(queue: string, ids: readonly string[], unclaimed?: UnclaimedCancellation): Promise<number> {
    if (unclaimed === undefined) return this.#cancel(this.#sql.cancel(), queue, ids);
    const ends = ids.map((id) => ({ id, ...unclaimed }));
    return this.cancelEach(queue, ends);
  }

  cancelEach(queue: string, ends: readonly UnclaimedEnd[]): Promise<number> {
    const results = Object.fromEntries(ends.map(({ id, result }) => [id, ascii(result)]));
    return this.#cancel(this.#sql.cancelUnclaimed(), queue, Object.keys(results), JSON.stringify(results));
  }

  async #cancel(statement: string, queue: string, ids: readonly string[], ...more: string[]): Promise<number> {
    const count = await this.#change(statement, queue, JSON.stringify(ids), ...more);
    if (count > 0) this.#wakeups.notify(ENDINGS + queue);
    return count;
  }

  redrive(queue: string, which: readonly string[] | number): Promise<number> {
    return this.#change(this.#sql.redrive(typeof which !== 'number'), queue, JSON.stringify(which));
  }

  update(queue: string, ids: readonly string[], { priority, due }: QueueJobChange): Promise<number> {
    const values = [priority, due?.delayMs, due?.runAtMs].map((value) => value ?? null);
    return this.#change(this.#sql.update(), queue, JSON.stringify(ids), ...values);
  }

  async #change(statement: string, queue: string, ...parameters: unknown[]): Promise<number> {
    const count = Number((await this.#query(statement, [queue, ...parameters]))[0]?.['count']);
    if (count > 0) this.#wakeups.notify(queue);
    return count;
  }

  purge(queue: string, state: EndedJobState, limit: number): Promise<number> {
    return this.#delete(this.#sql.purge(state), queue, limit);
  }

  delete(queue: string, ids: readonly string[], state?: FinishedJobState): Promise<number> {
    return this.#delete(this.#sql.delete(state), queue, JSON.stringify(ids));
  }

  async #delete(statement: string, queue: string, which: number | string): Promise<number> {
    const [row] = await this.#query(statement, [queue, which]);
    if (row?.['freed'] === true) this.#wakeups.notify(queue);
    return Number(row?.['count']);
  }

  async setPaused(queue: string, isPaused: boolean): Promise<void> {
    await this.#query(this.#sql.setPaused(), [queue, isPaused]);
    if (!isPaused) this.#wakeups.notify(queue);
  }

  async get(queue: string, ids: readonly string[], valueMaxBytes?: number): Promise<readonly StoredQueueJob[]> {
    const [row] = await this.#batchQuery(ids.length)(this.#reading.get(), [
      queue,
      JSON.stringify(ids),
      valueMaxBytes ?? null,
    ]);
    return listIn<StoredRow>(row?.['jobs']).map(storedOf);
  }

  async list(
    queue: string,
    state: QueueJobState,
    limit: number,
    cursor?: string,
    valueMaxBytes?: number,
  ): ReturnType<QueueStore['list']> {
    const [, stored, ...position] = CURSOR.exec(cursor ?? '') ?? [];
    if (cursor !== undefined && !STORED_STATES[state].includes(stored!)) throw invalidCursor(cursor);
    const statement = this.#reading.list(state, stored, valueMaxBytes);
    const [row] = await this.#query(statement, [queue, limit, ...position]);
    const found = listIn<StoredRow>(row?.['jobs']);
    return { jobs: found.map(storedOf), next: row?.['more'] === true ? found.at(-1)!.cursor : undefined };
  }

  async listKey(queue: string, key: string, limit: number, cursor?: string): Promise<KeyedJobs> {
    const [, part, turn, seq] = KEY_CURSOR.exec(cursor ?? 'line -infinity 0') ?? [];
    if (part === undefined) throw invalidCursor(cursor);
    const rows = await this.#query(this.#reading.listKey(), [queue, key, limit, turn, seq, part === 'slot' ? seq : 0]);
    return { ids: rows.map(({ id }) => id as string), next: rows[limit - 1]?.['cursor'] as string | undefined };
  }

  async waitingMs(queue: string): Promise<number> {
    return Number((await this.#mergedQuery(this.#reading.waitingMs(), [queue]))[0]?.['ms']);
  }

  async counts(queue: string, limit: number): Promise<QueueCounts> {
    const [row = {}] = await this.#counting(limit)(this.#reading.counts(), [queue, limit]);
    const counts = Object.fromEntries(Object.keys(STORED_STATES).map((state) => [state, Number(row[state])]));
    return { ...(counts as Record<QueueJobState, number>), isPaused: row['paused'] === true };
  }

  #counting(limit: number): Query {
    return limit <= MERGED_COUNT_MAX ? this.#mergedQuery : this.#query;
  }

  async names(): Promise<readonly string[]> {
    return (await this.#query(this.#reading.names())).map((row) => row['name'] as string);
  }

  wakeups(queue: string, signal: AbortSignal): AsyncIterable<void> {
    return this.#wakeups.listen(queue, signal);
  }

  endings(queue: string, signal: AbortSignal): AsyncIterable<void> {
    return this.#wakeups.listen(ENDINGS + queue, signal);
  }

  outputs(queue: string, signal: AbortSignal): AsyncIterable<void> {
    return this.#wakeups.listen(OUTPUTS + queue, signal);
  }
}

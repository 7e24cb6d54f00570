/** Job queues in PostgreSQL. `statements.ts` has the SQL, and `tables.ts` the stored format. */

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
import { IntakeAheadError } from '../../../ports/queue-intake.ts';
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
  QueuePin,
  QueueRetention,
  QueueSettlement,
  QueueStore,
  StateLimits,
  StoredQueueJob,
} from '../../../ports/queue-store.ts';
import { MERGED_COUNT_MAX } from '../../../ports/queue-store.ts';
import { UsedIdsError } from '../../../ports/used-ids.ts';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import type { Warnings } from '../../../runtime/warnings.ts';
import { inLockOrder, mayCollide, untilUnlocked } from '../../sql/colliding-jobs.ts';
import { termPrefixOf } from '../../sql/job-index.ts';
import type { LeaseConnection } from '../../sql/lease-connection.ts';
import { endingsIn, joinedEndings } from '../../support/queues/ending-lines.ts';
import { checkCursor, invalidCursor, jobStopping } from '../../support/queues/queue-limits.ts';
import { isOnePlainJob } from '../../support/queues/queue-short-paths.ts';
import { type PostgresClient, type Query, queryOf } from '../client.ts';
import { type BatchQuery, batchQuery } from '../driver/automatic-prepares.ts';
import { queryWithin } from '../driver/in-transaction.ts';
import { isNull } from '../driver/rows.ts';
import { asConflict, isLockTimeout } from '../errors.ts';
import { notifiedColumn } from '../notifications.ts';
import type { Tables } from '../schema.ts';
import type { Wakeups } from '../wakeups.ts';
import { PostgresClaims } from './claims.ts';
import { parameterOf } from './condition.ts';
import { mergedByQueue } from './counting.ts';
import { ENDINGS, ExchangeStatements } from './exchange.ts';
import { ScanFloors } from './floors.ts';
import { ascii } from './fragments.ts';
import { isBehindIntake } from './intake-order.ts';
import { PostgresJobIndex } from './job-index.ts';
import { OUTPUTS, PostgresJournals } from './journals.ts';
import { pinExpiry } from './pins.ts';
import { ReadingStatements, STORED_STATES } from './reading.ts';
import { byId, keyedIn, listIn, rowOfJob, type StoredRow, storedOf } from './rows.ts';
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

/**
 * How long an `add` waits for a row lock before it releases its connection and retries. An `add` of several jobs waits
 * longer, because overlapping calls also wait for each other.
 */
const LOCK_TIMEOUT_MS = 50;
const BATCH_LOCK_TIMEOUT_MS = 2000;
/**
 * The largest number of jobs in an `add` whose response is sure to fit into the socket's buffer. The response grows by
 * one id for each job that is a duplicate. The server keeps its locks until it has written the whole response (see
 * `locked-response.ts`). So a larger `add` that may have duplicates sets a TCP timeout, unless it is in the
 * application's transaction.
 */
const TWINS_IN_BUFFER_MAX = 1500;

const CURSOR = /^([a-z-]+) (-?[0-4]?\d{1,18}) (\d{4,5}-\d\d-\d\dT[\d:.+-]+) (\d{1,18})$/;

const KEY_CURSOR = /^(line|slot) (-?infinity|\d{4,5}-\d\d-\d\dT[\d:.+-]+) (\d{1,18})$/;

export class PostgresQueues implements QueueStore<PostgresClient> {
  readonly prefersBatches = true;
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
  /** Sends the statements of the application's calls. */
  readonly #query: Query;
  readonly #mergedQuery: Query;
  /** Sends the statements of workers. These statements may use the reserved connection. */
  readonly #workerQuery: Query;
  /** Sends frequent statements, prepared if possible, because planning them takes as long as running them. */
  readonly #batchQuery: BatchQuery;
  readonly #claims: PostgresClaims;
  readonly #wakeups: Wakeups;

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
    const workerBatchQuery = batchQuery({ env, warnings, client, prepares }, connection.route('other'));
    this.#index = new PostgresJobIndex(tables, this.#query);
    this.#journals = new PostgresJournals(tables, wakeups, {
      worker: this.#workerQuery,
      workerBatch: workerBatchQuery,
      applicationBatch: this.#batchQuery,
    });
    this.#floors = new ScanFloors(env, this.#workerQuery, this.#sql.probe());
    this.#wakeups = wakeups;
    this.#claims = new PostgresClaims({
      tables,
      wakeups,
      floors: this.#floors,
      query: this.#workerQuery,
      batchQuery: workerBatchQuery,
      renewalQuery: queryOf(client, 'client', { warnings, route: connection.route('renewal') }),
    });
  }

  async add(queue: string, jobs: readonly NewQueueJob[], tx?: PostgresClient): Promise<AddedIds> {
    const insertion = this.#insertion(queue, jobs, tx !== undefined);
    const [row] = await (tx === undefined
      ? this.#insert(queue, jobs, insertion)
      : queryWithin(tx, this.#warnings)(...insertion).catch((error: unknown) => Promise.reject(asConflict(error))));
    if (!isNull(row?.['overtaking'])) throw new IntakeAheadError(listIn<string>(row?.['overtaking']));
    if (row?.['stopping'] === true) throw jobStopping();
    if (!isNull(row?.['used'])) throw new UsedIdsError(new Map(listIn<[string, string]>(row?.['used'])));
    // `row` is undefined if the statement was `addPlain` and an earlier attempt of this request has added the job.
    if (tx === undefined) this.#wakeups.wrote(queue, row ?? { notified: false });
    else this.#wakeups.notifyAfterTransaction(queue);
    if (!jobs.some(mayCollide)) return jobs.map(({ id }) => id);
    // The response names jobs by their positions in the request, counted from 1.
    const sent = inLockOrder(jobs);
    const twins = new Map(listIn<[number, string]>(row?.['twins']).map(([n, id]) => [sent[n - 1]!.job, id]));
    const named = new Set(listIn<number>(row?.['named']).map((n) => sent[n - 1]!.job));
    return jobs.map((job) => (job.isNamed && !named.has(job) ? undefined : (twins.get(job) ?? job.id)));
  }

  #insert(queue: string, jobs: readonly NewQueueJob[], [statement, values = []]: Parameters<Query>): ReturnType<Query> {
    const notifying = `${statement}, ${notifiedColumn(this.#tables, { topic: '$1', at: values.length + 1 })}`;
    // `#batchQuery` takes the number of jobs for which the statement searches a table, and decides from it whether a
    // cached plan is safe. A statement that looks for neither duplicates nor intake jobs searches no table, so pass 0.
    const query = this.#batchQuery(jobs.some(mayCollide) || jobs.some(isBehindIntake) ? jobs.length : 0);
    return untilUnlocked(this.#env, 'PostgreSQL', () =>
      query(notifying, [...values, ...this.#wakeups.parametersFor(queue)]).catch((error: unknown) =>
        isLockTimeout(error) ? 'locked' : Promise.reject(error),
      ),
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
      limitsWait: jobs.some((job) => job.waitMaxMs !== undefined),
      hasFingerprints: jobs.some((job) => job.fingerprint !== undefined),
      lockTimeoutMs: isWithin ? undefined : timeoutMs,
      isIndexed,
      checksIntake: jobs.some(isBehindIntake),
      mayStall: !isWithin && jobs.length > TWINS_IN_BUFFER_MAX && jobs.some(mayCollide),
    });
    const payloads = `[${sorted.map(({ job }) => job.data)}]`;
    return [statement, [queue, JSON.stringify(rows), payloads, ...(isIndexed ? [termPrefixOf(queue)] : [])]];
  }

  exchange(queue: string, settlements: readonly QueueSettlement[], claim?: QueueClaimRequest): Promise<QueueExchange> {
    return this.#claims.exchange(queue, settlements, claim);
  }

  pin(queue: string, claim: QueueClaim, pin: QueuePin): Promise<boolean> {
    return this.#claims.pin(queue, claim, pin);
  }

  extend(queue: string, claims: readonly QueueClaim[], ttlMs: number): Promise<QueueExtension> {
    return this.#claims.extend(queue, claims, ttlMs);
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

  post(queue: string, writes: readonly InboxWrite[], condition?: JobCondition): Promise<readonly InboxResult[]> {
    return this.#journals.post(queue, writes, condition);
  }

  appendOutput(queue: string, writes: readonly OutputWrite[]): Promise<readonly boolean[]> {
    return this.#journals.appendOutput(queue, writes);
  }

  async announceReply(queue: string): Promise<void> {
    this.#wakeups.notify(OUTPUTS + queue);
  }

  async reopen(queue: string, reopening: JobReopening, condition?: JobCondition): Promise<boolean> {
    return (await this.reopenEach(queue, [reopening], condition)) > 0;
  }

  reopenEach(queue: string, reopenings: readonly JobReopening[], condition?: JobCondition): Promise<number> {
    const given = Object.fromEntries(reopenings.map((each) => [each.id, each]));
    const parameters = [JSON.stringify(Object.keys(given)), JSON.stringify(given), ...parameterOf(condition)];
    return this.#change(this.#sql.reopen(condition !== undefined), queue, ...parameters);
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

  idsWithPrefix(queue: string, prefixes: readonly string[]): Promise<readonly string[]> {
    return this.#journals.idsWithPrefix(queue, prefixes);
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

  cancel(queue: string, ids: readonly string[], only?: CancelledJobs, condition?: JobCondition): Promise<number> {
    if (typeof only !== 'object')
      return this.#cancel(
        this.#sql.cancel(only === 'queued', condition !== undefined),
        queue,
        ids,
        ...parameterOf(condition),
      );
    const ends = ids.map((id) => ({ id, ...only }));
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

  redrive(queue: string, which: readonly string[] | number, condition?: JobCondition): Promise<number> {
    const statement = this.#sql.redrive(typeof which !== 'number', condition !== undefined);
    return this.#change(statement, queue, JSON.stringify(which), ...parameterOf(condition));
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

  delete(queue: string, ids: readonly string[], state?: FinishedJobState, condition?: JobCondition): Promise<number> {
    const statement = this.#sql.delete(state, condition !== undefined);
    return this.#delete(statement, queue, JSON.stringify(ids), ...parameterOf(condition));
  }

  async #delete(statement: string, queue: string, ...parameters: unknown[]): Promise<number> {
    const [row] = await this.#query(statement, [queue, ...parameters]);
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
    range?: FinishRange,
  ): ReturnType<QueueStore['list']> {
    const [, stored, ...position] = CURSOR.exec(cursor ?? '') ?? [];
    if (cursor !== undefined && !STORED_STATES[state].includes(stored!)) throw invalidCursor(cursor);
    const statement = this.#reading.list(state, stored, valueMaxBytes, range);
    const [row] = await this.#query(statement, [queue, limit, ...position]);
    const found = listIn<StoredRow>(row?.['jobs']);
    return { jobs: found.map(storedOf), next: row?.['more'] === true ? found.at(-1)!.cursor : undefined };
  }

  async listKey(queue: string, key: string, limit: number, cursor?: string): Promise<KeyedJobs> {
    const [, part, lineTime, seq] = KEY_CURSOR.exec(cursor ?? 'line -infinity 0') ?? [];
    if (part === undefined) throw invalidCursor(cursor);
    const rows = await this.#query(this.#reading.listKey(), [
      queue,
      key,
      limit,
      lineTime,
      seq,
      part === 'slot' ? seq : 0,
    ]);
    return keyedIn(rows, limit);
  }

  async listDeadOfKey(queue: string, key: string, limit: number, cursor?: string): Promise<KeyedJobs> {
    const before = checkCursor(cursor, /^\d{1,18}$/) ?? null;
    return keyedIn(await this.#query(this.#reading.listDeadOfKey(), [queue, key, limit, before]), limit);
  }

  async waitingMs(queue: string): Promise<number> {
    return Number((await this.#mergedQuery(this.#reading.waitingMs(), [queue]))[0]?.['ms']);
  }

  async counts(queue: string, limit: number, enough: StateLimits = {}): Promise<QueueCounts> {
    const limits = Object.keys(STORED_STATES).map((state) => enough[state as QueueJobState] ?? limit);
    const [row = {}] = await this.#counting(limit)(this.#reading.counts(), [queue, ...limits]);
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

  endings(queue: string, signal: AbortSignal): AsyncIterable<readonly Ending[] | undefined> {
    return endingsIn(this.#wakeups.detailsOf(ENDINGS + queue, signal, joinedEndings));
  }

  outputs(queue: string, signal: AbortSignal): AsyncIterable<void> {
    return this.#wakeups.listen(OUTPUTS + queue, signal);
  }
}

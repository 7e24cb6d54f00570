/** Job queues as an adapter over the queue model, which has all the rules. Each call is atomic. */

import type { JournalWrite } from '../../../ports/journal-store.ts';
import type {
  AddedIds,
  NewQueueJob,
  QueueClaim,
  QueueClaimRequest,
  QueueExchange,
  QueueExtension,
  QueueRetention,
  QueueSettlement,
} from '../../../ports/queue-store.ts';
import { append, payload } from '../../queue-model/journals.ts';
import { ModelQueues } from '../../queue-model/model-queues.ts';
import { QueueModel } from '../../queue-model/queue-model.ts';
import { inStage } from '../../queue-model/reading.ts';
import { FINISHED_STATES } from '../../support/queues/queue-stages.ts';
import type { Database } from '../access/database.ts';
import type { Sql, SqliteDatabase } from '../driver/connection.ts';
import type { Runner } from '../records.ts';
import { OUTPUT_COUNT, SqliteJobTable } from './job-table.ts';

/** Lists the queue names. It skips through the index from one name to the next, instead of reading every job. */
const NAMES = `with recursive names (queue) as (
    select min(queue) from quorate_job
    union all select (select min(queue) from quorate_job where queue > names.queue) from names where queue is not null
  ) select queue from names where queue is not null union select queue from quorate_paused`;

/** Calls `work` with a `QueueModel` of `queue`, which reads and writes in the transaction of `sql`. */
export function onQueue<T>(sql: Sql, queue: string, work: (model: QueueModel) => T): T {
  const table = new SqliteJobTable(sql, queue);
  const result = work(new QueueModel(table, sql.now));
  table.finish();
  return result;
}

export const addJobs = (sql: Sql, queue: string, jobs: readonly NewQueueJob[]): AddedIds =>
  onQueue(sql, queue, (model) => model.add(jobs));

export const completeJob = (sql: Sql, queue: string, claim: QueueClaim, result: string | undefined): boolean =>
  onQueue(sql, queue, (model) => model.exchange([{ ...claim, kind: 'complete', result }]).rejected.length === 0);

export const appendRecord = (sql: Sql, queue: string, write: JournalWrite): boolean =>
  onQueue(sql, queue, (model) => append(model, write)?.isNew === true);

export const payloadOf = (sql: Sql, queue: string, id: string): string | undefined =>
  onQueue(sql, queue, (model) => payload(model, id));

/** Whether some worker could claim a job now. */
const hasClaimable = ({ table }: QueueModel): boolean =>
  table.count(inStage('ready'), 1) + table.count(inStage('suspect'), 1) > 0 && !table.isPaused;

export class SqliteQueues extends ModelQueues<SqliteDatabase> {
  readonly #database: Database;
  readonly #joining: (tx: SqliteDatabase) => Runner;

  constructor(database: Database, joining: (tx: SqliteDatabase) => Runner) {
    super();
    this.#database = database;
    this.#joining = joining;
  }

  protected transact<T>(
    queue: string,
    access: 'read' | 'write',
    work: (model: QueueModel) => T,
    tx?: SqliteDatabase,
  ): Promise<T> {
    const call = (sql: Sql): T => onQueue(sql, queue, work);
    if (tx !== undefined) return this.#joining(tx)(call);
    return access === 'read' ? this.#database.run(call) : this.#database.write(call);
  }

  /**
   * Settles claims and makes new ones. Without settlements, the transaction starts as a read, and acquires SQLite's
   * write lock only if it has something to change. An idle worker therefore never acquires that lock.
   */
  override exchange(
    queue: string,
    settlements: readonly QueueSettlement[],
    claim?: QueueClaimRequest,
  ): Promise<QueueExchange> {
    return this.transact(queue, settlements.length > 0 ? 'write' : 'read', (model) =>
      model.exchange(settlements, claim),
    );
  }

  override maintain(queue: string, retention: QueueRetention): Promise<boolean> {
    return this.transact(queue, 'read', (model) => model.maintain(retention));
  }

  override extend(queue: string, claims: readonly QueueClaim[], ttlMs: number): Promise<QueueExtension> {
    return this.#database.write((sql) => onQueue(sql, queue, (model) => model.extend(claims, ttlMs)), {
      isUrgent: true,
    });
  }

  completeWithin(tx: SqliteDatabase, queue: string, claim: QueueClaim, result: string | undefined): Promise<boolean> {
    return this.#joining(tx)((sql) => completeJob(sql, queue, claim, result));
  }

  names(): Promise<readonly string[]> {
    return this.#database.run((sql) => sql.all<{ queue: string }>(NAMES).map(({ queue }) => queue));
  }

  /** Yields when a job is claimable, and also when the due time of the earliest delayed job changes. */
  override wakeups(queue: string, signal: AbortSignal): AsyncIterable<void> {
    const probe = (model: QueueModel): boolean | number =>
      hasClaimable(model) || (model.table.scan(inStage('delayed'), 1)[0]?.due ?? false);
    return this.#database.listen(`queue/${queue}`, (sql) => onQueue(sql, queue, probe), signal);
  }

  override endings(queue: string, signal: AbortSignal): AsyncGenerator<void, void> {
    const probe = ({ table }: QueueModel): string =>
      FINISHED_STATES.map((state) => table.scan(inStage(state), 1, true)[0]?.place).join();
    return this.#database.listen(`endings/${queue}`, (sql) => onQueue(sql, queue, probe), signal);
  }

  override outputs(_queue: string, signal: AbortSignal): AsyncGenerator<void, void> {
    return this.#database.listen('outputs', (sql) => sql.get<{ value: number }>(OUTPUT_COUNT)?.value ?? 0, signal);
  }
}

/** Decides which jobs of an `add` are inserted, when, and in how many statements. */

import type { AddedIds, NewQueueJob } from '../../../ports/queue-store.ts';
import { type EngineEnv, withTimeout } from '../../../runtime/async/time.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { mayCollide, untilUnlocked } from '../../sql/colliding-jobs.ts';
import type { MysqlClient, Query } from '../client.ts';
import { queryWithin, writeWithin } from '../driver/in-transaction.ts';
import { isOutOfRange } from '../errors.ts';
import type { Tables } from '../schema.ts';
import { ServerSettings, withLatestRows } from '../server-settings.ts';
import { VALUES_MAX_BYTES } from '../statement-size.ts';
import type { MysqlTransactions } from '../transactions.ts';
import { idsAfterInsertion, insertions, sizeOfJob } from './adding.ts';
import { debounceTwins, explainFailedInsert, findExisting, lockNamed, wouldWait } from './duplicates.ts';
import { insertTerms, termInsertion } from './job-index.ts';
import { JobTable } from './job-table.ts';

/** The bytes of `max_allowed_packet` that are reserved for the SQL text around the values. */
const STATEMENT_BYTES = 65_536;
/**
 * The most bytes of jobs that `#addNewRuns` accepts. The limit leaves room for the jobs' search terms, which are sent
 * in the same request.
 */
const SHORT_PATH_MAX_BYTES = VALUES_MAX_BYTES / 4;
/**
 * The timeout for a read that `addWithin` sends on another connection, to see changes made after its transaction's
 * snapshot. Without a timeout, the read could wait forever while transactions hold all connections of the pool.
 */
const OUTSIDE_MAX_MS = 500;

export interface ProducerOptions {
  readonly env: EngineEnv;
  readonly tables: Tables;
  /** Sends statements for calls that the application makes, such as `add()`, as opposed to those of workers. */
  readonly query: Query;
  readonly transactions: MysqlTransactions;
}

export class Producer {
  readonly #options: ProducerOptions;
  readonly #settings = new ServerSettings();

  constructor(options: ProducerOptions) {
    this.#options = options;
  }

  async add(queue: string, jobs: readonly NewQueueJob[]): Promise<AddedIds> {
    const { query, tables } = this.#options;
    const table = new JobTable(query, tables, queue);
    if (await this.#addNewRuns(table, jobs)) return jobs.map(({ id }) => id);
    const kept = jobs.some(mayCollide) ? await this.#awaitLocks(table, jobs) : new Map<string, string>();
    const fresh = jobs.filter(({ id }) => !kept.has(id));
    const statements = insertions(table, fresh, false, await this.#maxBytes(table, fresh));
    const indexed = withTerms(fresh);
    const insert = async (send: Query): Promise<number> => {
      let count = 0;
      for (const statement of statements) count += (await send(...statement)).count;
      await insertTerms(new JobTable(send, tables, queue), indexed);
      return count;
    };
    const isAtomic = statements.length <= 1 && indexed.length === 0;
    const count = await (isAtomic ? insert(query) : this.#inTransaction(insert)).catch(async (error: unknown) => {
      if (isOutOfRange(error)) await explainFailedInsert(table, fresh, false);
      throw error;
    });
    // The server counts a row twice if an insert collides with it. So if `count` equals the number of jobs sent, all of
    // them were new.
    return idsOf(table, jobs, kept, count === fresh.length);
  }

  /**
   * Adds a few jobs that have search terms, such as new workflow runs, without first reading the jobs that exist.
   * Returns false, with nothing stored, if the jobs do not qualify for this short path or one of them already exists.
   */
  async #addNewRuns(table: JobTable, jobs: readonly NewQueueJob[]): Promise<boolean> {
    const indexed = withTerms(jobs);
    if (indexed.length === 0 || jobs.some(({ dedupeKey }) => dedupeKey !== undefined)) return false;
    if (jobs.reduce((sum, job) => sum + sizeOfJob(table, job), 0) > SHORT_PATH_MAX_BYTES) return false;
    const settings = await this.#settings.read(table.query);
    if (!settings.hasBlocks && (await lockNamed(table, jobs)) !== 0) return false;
    const [sql, values] = insertions(table, jobs, false, VALUES_MAX_BYTES)[0]!;
    const inserts = [{ sql, values, count: jobs.length }, termInsertion(table, indexed)];
    return this.#options.transactions.insertNew(inserts, settings);
  }

  async #inTransaction<T>(work: (query: Query) => Promise<T>): Promise<T> {
    const { query, transactions } = this.#options;
    const settings = await this.#settings.read(query);
    return transactions.runOwn((send) => work((sql, values) => send(withLatestRows(sql, settings), values)));
  }

  async addWithin(tx: MysqlClient, queue: string, jobs: readonly NewQueueJob[]): Promise<AddedIds> {
    const collides = jobs.some(mayCollide);
    const { env, query, tables } = this.#options;
    const table = new JobTable(queryWithin(tx), tables, queue);
    const briefly: Query = (...request) => withTimeout(env, OUTSIDE_MAX_MS, 'reading jobs', () => query(...request));
    const outside = new JobTable(briefly, tables, queue);
    const existing = await findExisting(table, jobs, outside);
    const debounced = await debounceTwins(table, jobs);
    const kept = new Map([...existing, ...debounced]);
    const fresh = jobs.filter(({ id }) => !kept.has(id));
    let count = 0;
    for (const [index, [sql, values]] of insertions(table, fresh, true, await this.#maxBytes(table, fresh)).entries()) {
      const statement = collides ? withLatestRows(sql, await this.#settings.read(table.query)) : sql;
      const written = await writeWithin(tx, statement, values).catch(async (error: unknown) => {
        // The insert raises an integer overflow on purpose in two cases: no transaction is open, or a job's id is
        // stored with another fingerprint. `writeWithin` reports both as `invalid-argument`. `explainFailedInsert`
        // checks the fingerprints, and throws a more specific error if one differs.
        if (error instanceof EngineError && error.code === 'invalid-argument')
          await explainFailedInsert(table, fresh, index > 0 || debounced.size > 0);
        throw error;
      });
      count += written.count;
    }
    await insertTerms(table, withTerms(fresh));
    return idsOf(table, jobs, kept, count === fresh.length);
  }

  /** Waits until no open transaction would block the insert of these jobs. Returns the result of `findExisting`. */
  #awaitLocks(table: JobTable, jobs: readonly NewQueueJob[]): Promise<Map<string, string>> {
    return untilUnlocked(this.#options.env, 'MySQL', async () => {
      const kept = await findExisting(table, jobs);
      const fresh = jobs.filter(({ id }) => !kept.has(id));
      return (await wouldWait(table, fresh)) ? 'locked' : kept;
    });
  }

  /**
   * Returns the size limit for the values of one insert. For large `jobs`, the limit is as high as the server's
   * `max_allowed_packet` allows, so that they fit into one atomic statement if possible. The available bytes are
   * halved, because each byte is sent as two hexadecimal digits.
   */
  async #maxBytes(table: JobTable, jobs: readonly NewQueueJob[]): Promise<number> {
    if (jobs.reduce((sum, job) => sum + sizeOfJob(table, job), 0) <= VALUES_MAX_BYTES) return VALUES_MAX_BYTES;
    return ((await this.#settings.read(table.query)).packetMaxBytes - STATEMENT_BYTES) / 2;
  }
}

const withTerms = (jobs: readonly NewQueueJob[]): Parameters<typeof insertTerms>[1] =>
  jobs.flatMap(({ id, terms }) => (terms === undefined ? [] : { id, terms }));

/**
 * Builds the result of `add`.
 *
 * @param kept The id of the existing job, for each new job that was not inserted.
 * @param areAllNew True if it is known that no inserted job has collided with an existing one.
 */
async function idsOf(
  table: JobTable,
  jobs: readonly NewQueueJob[],
  kept: ReadonlyMap<string, string>,
  areAllNew: boolean,
): Promise<AddedIds> {
  const fresh = jobs.filter(({ id }) => !kept.has(id));
  const inserted = new Map(areAllNew ? fresh.map(({ id }) => [id, id]) : await idsAfterInsertion(table, fresh));
  return jobs.map(({ id, isNamed }) => {
    if (isNamed) return areAllNew ? inserted.get(id) : undefined;
    return kept.get(id) ?? inserted.get(id) ?? id;
  });
}

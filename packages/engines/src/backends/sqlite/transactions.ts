/** Work inside the application's transactions, and transactions around its callbacks. */

import { realpathSync } from 'node:fs';
import type { TransactionalStore } from '../../ports/backend.ts';
import { expectSynchronous, type SyncStores, type SyncTransactions } from '../../ports/sync-transactions.ts';
import { EngineError, invalid, ROLL_BACK } from '../../runtime/errors/engine-error.ts';
import { inThisAsyncContext } from '../../runtime/process/async-context.ts';
import type { Database } from './access/database.ts';
import { Connection, type Sql, type SqliteDatabase } from './driver/connection.ts';
import { driverOf } from './driver/drivers.ts';
import { checkFence, isHeld } from './leases.ts';
import { appendToLog, readLog, removeLog, sqliteLogs } from './logs.ts';
import { appendMessages } from './outboxes.ts';
import { addJobs, appendRecord, completeJob, payloadOf } from './queues/queues.ts';
import { getRecord, putRecord, type Runner, removeIfOver, SqliteRecords } from './records.ts';
import { appendEvents, swapRecord } from './streams.ts';

/** Returns the file of a connection, or an empty string if its database is in memory. */
export const fileOf = (connection: Sql): string =>
  connection.get<{ file: string }>("select file from pragma_database_list where name = 'main'")!.file;

export class SqliteTransactions implements SyncTransactions<SqliteDatabase> {
  readonly #database: Database;
  /** The connections that have been passed as `tx`, with their prepared statements. */
  readonly #connections = new WeakMap<SqliteDatabase, Connection>();

  constructor(database: Database) {
    this.#database = database;
  }

  run<T>(work: (tx: SqliteDatabase) => T, signal?: AbortSignal): Promise<T> {
    // The writer runs all waiting transactions in the async context of whichever caller came first.
    const inCallersContext = inThisAsyncContext(work);
    const call = (connection: Connection): T => {
      this.#connections.set(connection.db, connection);
      const result = expectSynchronous('the callback of a transaction', inCallersContext(connection.db));
      if (connection.isInTransaction) return result;
      const message = 'the callback ended its transaction: remove commit and rollback, and throw to roll back';
      throw new EngineError('invalid-argument', message, { reason: 'nested-transaction', outcome: 'unknown' });
    };
    return this.#database.write(call, { isAlone: true, isNewWork: 'if-growing', signal });
  }

  within(tx: SqliteDatabase): SyncStores {
    const connection = this.#connectionOf(tx);
    const bound =
      <P extends unknown[], T>(work: (sql: Sql, ...parameters: P) => T) =>
      (...parameters: P): T =>
        this.#inTransaction(connection, (sql) => work(sql, ...parameters));
    // A transaction that records the progress of running work may exceed `max_page_count`.
    const continuing = <P extends unknown[], T>(work: (sql: Sql, ...parameters: P) => T) =>
      bound((sql, ...parameters: P): T => {
        this.#database.pages.isNewWork = false;
        return work(sql, ...parameters);
      });
    return {
      guard: bound((sql, name, token) => checkFence(sql, { name, token }, ROLL_BACK)),
      savepoint: (work) => this.#inTransaction(connection, () => work()),
      isHeld: bound(isHeld),
      records: { get: bound(getRecord), put: bound(putRecord), removeIfOver: bound(removeIfOver) },
      logs: { append: continuing(appendToLog), read: bound(readLog), remove: bound(removeLog) },
      streams: { append: bound(appendEvents), swap: continuing(swapRecord) },
      outboxes: { append: bound(appendMessages) },
      queues: {
        add: bound(addJobs),
        complete: continuing(completeJob),
        append: continuing(appendRecord),
        payload: bound(payloadOf),
      },
    };
  }

  /**
   * Runs asynchronous calls in a transaction that the application has begun with `BEGIN`. They always yield first. In
   * a synchronous callback nobody could await their errors, so they are refused there every time, not only sometimes.
   */
  joining(tx: SqliteDatabase): Runner {
    return async (work) => {
      const connection = await this.#connectionOf(tx);
      return this.#inTransaction(connection, work);
    };
  }

  get joined(): TransactionalStore<SqliteDatabase> {
    return {
      guard: (tx, name, token) => this.joining(tx)((sql) => checkFence(sql, { name, token }, ROLL_BACK)),
      records: (tx) => new SqliteRecords(this.joining(tx), this.joining(tx)),
      logs: (tx) => sqliteLogs(this.joining(tx), this.joining(tx)),
    };
  }

  #inTransaction<T>(connection: Connection, work: (sql: Sql) => T): T {
    if (!connection.isInTransaction)
      throw invalid(
        'tx has no open transaction, so nothing was written. A synchronous transaction ends before an asynchronous call can join it: use shared.within(db) between BEGIN and COMMIT',
      );
    // Takes the write lock, if the transaction is a deferred one. A read before that could see an outdated state.
    connection.run('delete from quorate_counter where false');
    this.#database.poke();
    connection.control('savepoint quorate');
    try {
      return work(connection);
    } catch (error) {
      if (connection.isInTransaction) connection.control('rollback to quorate');
      throw error;
    } finally {
      if (connection.isInTransaction) connection.control('release quorate');
    }
  }

  #connectionOf(tx: SqliteDatabase): Connection {
    const { application, driver, path, env } = this.#database.options;
    const known = tx === application?.db ? application : this.#connections.get(tx);
    if (known !== undefined) return known;
    // Two builds of SQLite in one process cannot see each other's locks.
    if (driverOf(tx, 'tx') !== driver)
      throw invalid(`tx belongs to another SQLite driver, which can corrupt ${path}: pass that connection to sqlite()`);
    const connection = new Connection(tx, path, env.clock);
    const file = fileOf(connection);
    if (file === '' || realpathSync(file) !== realpathSync(path))
      throw invalid(`tx is a connection to ${file || 'a database in memory'}, not to ${path}`);
    this.#connections.set(tx, connection);
    return connection;
  }
}

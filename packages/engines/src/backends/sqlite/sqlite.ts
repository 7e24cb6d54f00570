import { resolve } from 'node:path';
import { Kv, type KvEnv } from '@quorate/cluster/kv';
import type { TypedCoordinator } from '../../api/typed-coordinator.ts';
import { Coordinator } from '../../coordinator.ts';
import type { ActorStore } from '../../ports/actor-store.ts';
import type {
  Backend,
  Guarantees,
  LeaseStore,
  LogStore,
  RateLimitStore,
  RecordStore,
  TransactionalStore,
} from '../../ports/backend.ts';
import type { DueAnswer, DueQuery } from '../../ports/due-work.ts';
import type { OutboxStore } from '../../ports/outbox-store.ts';
import type { QueueStore } from '../../ports/queue-store.ts';
import type { StreamStore } from '../../ports/stream-store.ts';
import type { SyncTransactions } from '../../ports/sync-transactions.ts';
import type { Precondition } from '../../runtime/async/precondition.ts';
import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import { BACKEND_OPTIONS, type BackendOptions } from '../../runtime/options.ts';
import { processEnv } from '../../runtime/process/process-env.ts';
import { checkAbove, checkKnown, type Names } from '../../runtime/validation/arguments.ts';
import { Warnings } from '../../runtime/warnings.ts';
import { checkBeforeFirstUse } from '../support/newer-format.ts';
import { Database, type DatabaseOptions } from './access/database.ts';
import { sqliteActors } from './actors.ts';
import { Connection, type SqliteDatabase } from './driver/connection.ts';
import { checkVersion, driverOf, findDriver } from './driver/drivers.ts';
import { checkFilesystem } from './driver/file-checks.ts';
import { answerDue } from './due.ts';
import { SqliteKvStore } from './kv.ts';
import { SqliteLeases } from './leases.ts';
import { sqliteLogs } from './logs.ts';
import { sqliteMeters } from './meters.ts';
import { markNewWork } from './new-work.ts';
import { SqliteOutboxes } from './outboxes.ts';
import { SqliteQueues } from './queues/queues.ts';
import { WatchedRecords } from './records.ts';
import { checkedVersion, MIGRATION_SCRIPT, migrate } from './schema.ts';
import { SqliteStreams } from './streams.ts';
import { fileOf, SqliteTransactions } from './transactions.ts';

/** Options of {@link sqlite}. */
export interface SqliteOptions extends BackendOptions {
  /**
   * SQLite's `synchronous` setting. `full` makes every acknowledged write survive a power failure. `normal` is faster
   * and survives a crash of the process, but a power failure can lose the latest writes. Default `full`.
   */
  readonly synchronous?: 'full' | 'normal' | undefined;
  /**
   * How long a request waits for another connection's write lock, or for a transaction on your own connection, before
   * it fails with `unavailable`, in milliseconds. The event loop keeps running meanwhile. Default 4,000.
   */
  readonly busyTimeoutMs?: number | undefined;
  /**
   * Safety checks to skip, at the risk of losing data. `version` accepts a SQLite version with the WAL-reset bug, for
   * builds with a backported fix. `filesystem` accepts a network filesystem. None by default.
   */
  readonly skipChecks?: readonly ('version' | 'filesystem')[] | undefined;
}

const OPTIONS: Names<SqliteOptions> = { synchronous: true, busyTimeoutMs: true, skipChecks: true, ...BACKEND_OPTIONS };
/** Below the timeout of a request, so that the caller learns the cause, and that nothing was written. */
const BUSY_TIMEOUT_MS = 4000;

function checkedOptions(source: string | SqliteDatabase, options: SqliteOptions): DatabaseOptions {
  checkKnown('sqlite', options, OPTIONS);
  const { synchronous = 'full', skipChecks = [], env = processEnv() } = options;
  const busyTimeoutMs = checkAbove('busyTimeoutMs', options.busyTimeoutMs ?? BUSY_TIMEOUT_MS, 0);
  if (synchronous !== 'full' && synchronous !== 'normal')
    throw invalid(`synchronous must be 'full' or 'normal', not ${shown(synchronous)}`);
  if (!Array.isArray(skipChecks) || skipChecks.some((name) => name !== 'version' && name !== 'filesystem'))
    throw invalid("skipChecks must be an array of 'version' and 'filesystem'");
  const isPath = typeof source === 'string';
  const given = isPath ? undefined : driverOf(source, 'the argument of sqlite(), unless it is a path,');
  const file = isPath ? source : fileOf(new Connection(source, 'your connection', env.clock));
  if (file === '' || file === ':memory:') throw invalid('sqlite() needs a file: for data in memory, use memory()');
  if (/^(file|sqlite):/.test(file))
    throw invalid(
      `sqlite() takes a path, not the URL ${shown(file)}: pass the path, or use openBackend('sqlite:PATH')`,
    );
  const [path, driver] = [resolve(file), given ?? findDriver()];
  if (!skipChecks.includes('version')) checkVersion(isPath ? driver : source);
  if (!skipChecks.includes('filesystem')) checkFilesystem(path);
  const application = isPath ? undefined : new Connection(source, path, env.clock);
  return { env, warnings: new Warnings(options), driver, path, synchronous, busyTimeoutMs, application };
}

/** The backend behind {@link sqlite}. */
export class SqliteBackend implements Backend<SqliteDatabase> {
  readonly name = 'sqlite';
  readonly guarantees: Guarantees;
  readonly leases: LeaseStore;
  readonly records: RecordStore;
  readonly logs: LogStore;
  readonly meters: RateLimitStore;
  readonly actors: ActorStore;
  readonly outboxes: OutboxStore<SqliteDatabase>;
  readonly queues: QueueStore<SqliteDatabase>;
  readonly streams: StreamStore<SqliteDatabase>;
  readonly joined: TransactionalStore<SqliteDatabase>;
  readonly syncTransactions: SyncTransactions<SqliteDatabase>;
  readonly migration: string = MIGRATION_SCRIPT;
  readonly #database: Database;
  readonly #isKnown: Precondition;

  constructor(source: string | SqliteDatabase, options: SqliteOptions = {}) {
    const database = new Database(checkedOptions(source, options));
    const transactions = new SqliteTransactions(database);
    const joining = transactions.joining.bind(transactions);
    const afterFailover = database.options.synchronous === 'full' ? 'kept' : 'may-forget';
    this.#database = database;
    this.guarantees = { guard: 'caller-transaction', afterFailover, waiters: 'unfair', watch: 'hint', ttlMinMs: 10 };
    this.leases = new SqliteLeases(database);
    this.records = new WatchedRecords(database);
    this.logs = sqliteLogs(database.run.bind(database), database.write.bind(database));
    this.meters = sqliteMeters(database);
    this.actors = sqliteActors(database);
    this.outboxes = new SqliteOutboxes(database, joining);
    this.queues = new SqliteQueues(database, joining);
    this.streams = new SqliteStreams(database, joining);
    markNewWork(database, this);
    this.#isKnown = checkBeforeFirstUse(this, () => database.run(checkedVersion));
    this.joined = transactions.joined;
    this.syncTransactions = transactions;
  }

  /** Opens the transactional key-value API. */
  kv({ env, signal }: { readonly env: KvEnv; readonly signal: AbortSignal }): Kv {
    return new Kv(new SqliteKvStore(this.#database), env, { signal });
  }

  due(queries: readonly DueQuery[]): Promise<readonly (DueAnswer | undefined)[]> {
    return this.#database.run((sql) => queries.map((query) => answerDue(sql, query)));
  }

  async now(): Promise<number> {
    return this.#database.options.env.clock.wall();
  }

  /** Creates the file and any missing tables, and switches the database to WAL mode. */
  async prepare(): Promise<void> {
    const { application, warnings } = this.#database.options;
    if (application?.setting('busy_timeout') === 0) {
      const message = `your SQLite connection has no busy timeout, so its writes fail whenever another process is writing: run "pragma busy_timeout = 5000" on it`;
      warnings.once('QUORATE_SQLITE', message, { scope: application.db });
    }
    this.#database.allowCreation();
    await this.#database.run(migrate);
    this.#isKnown.isMet = true;
  }

  /** Closes Quorate's own connection. The application's stays open. */
  disconnect(): void {
    this.#database.disconnect();
  }
}

/**
 * Creates a coordinator on a SQLite file, which the processes of one machine can share. Call `prepare()` to create the
 * file and its tables.
 *
 * Pass a path for a file that only Quorate opens. If your application opens the file too, pass its connection: Quorate
 * then works on it between your transactions, and takes part in them through `shared.within(db)`.
 *
 * With a connection, Quorate opens none of its own, so yours can be encrypted or use `nativeBinding`. Set the key
 * first, and await `shared.close()` before you close it. Quorate's writes can change its `last_insert_rowid()` and
 * `changes()` at any `await` outside a transaction, so use the result of `run()`. The driver's `backup()` works on it,
 * but restarts whenever another process writes.
 *
 * @example
 * const shared = sqlite('app.db');
 * await shared.prepare();
 */
export function sqlite<Own extends SqliteDatabase>(
  db: Own,
  options?: SqliteOptions,
): TypedCoordinator<SqliteDatabase, Own>;
export function sqlite(source: string | SqliteDatabase, options?: SqliteOptions): Coordinator<SqliteDatabase>;
export function sqlite(source: string | SqliteDatabase, options: SqliteOptions = {}): Coordinator<SqliteDatabase> {
  return new Coordinator(new SqliteBackend(source, options), options.env ?? processEnv(), undefined, options);
}

import type { TypedCoordinator } from '../../api/typed-coordinator.ts';
import { Coordinator } from '../../coordinator.ts';
import type { ActorStore } from '../../ports/actor-store.ts';
import type {
  Backend,
  BackendUse,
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
import { Precondition } from '../../runtime/async/precondition.ts';
import { type EngineError, invalid, shown } from '../../runtime/errors/engine-error.ts';
import { BACKEND_OPTIONS, type BackendOptions } from '../../runtime/options.ts';
import { processEnv } from '../../runtime/process/process-env.ts';
import { checkKnown, type Names } from '../../runtime/validation/arguments.ts';
import { Warnings } from '../../runtime/warnings.ts';
import { LeaseConnection } from '../sql/lease-connection.ts';
import { has, metered } from '../sql/pool.ts';
import type { Lane } from '../sql/reserved-connection.ts';
import { PlaceCheck } from '../sql/transaction-place.ts';
import { routeWarnings } from '../support/drivers/client-warnings.ts';
import { listenForErrors } from '../support/drivers/error-listener.ts';
import { checkBeforeFirstUse } from '../support/newer-format.ts';
import { MysqlActors } from './actors.ts';
import { type MysqlClient, type MysqlPool, type MysqlPromiseClient, type Query, queryOf, unwrapped } from './client.ts';
import { identifyTransaction, queryWithin, writeWithin } from './driver/in-transaction.ts';
import { outsideTransactions } from './driver/open-transactions.ts';
import { adaptMysqlPool } from './driver/pool-adapter.ts';
import { MysqlDue } from './due.ts';
import { MysqlExpiry } from './expiry.ts';
import { NOW } from './expressions.ts';
import { checkHeld, guard } from './fencing.ts';
import { MysqlLeases } from './leases.ts';
import { MysqlLogs } from './logs.ts';
import { MysqlMeters } from './meters/mysql-meters.ts';
import { checkedVersion, prepareSchema } from './migrations/prepare.ts';
import { migrationScript } from './migrations/script.ts';
import { MysqlOutboxes } from './outboxes.ts';
import { placeQueries } from './place.ts';
import { Previews } from './queues/previews.ts';
import { MysqlQueues } from './queues/queues.ts';
import { MysqlRecords } from './records.ts';
import { tablesIn } from './schema.ts';
import { checkDurability, checkProduct, queueRefusal, refuseSeveralWriters } from './server-checks.ts';
import { MysqlStreams } from './streams/streams.ts';
import { MysqlTransactions, poolOf } from './transactions.ts';
import { LocalWakeups } from './wakeups.ts';

const OPTIONS: Names<MysqlOptions> = { database: true, singleWriter: true, ...BACKEND_OPTIONS };

/** Options of {@link mysql}. */
export interface MysqlOptions extends BackendOptions {
  /** The database that holds Quorate's tables. Defaults to that of the connection. */
  readonly database?: string;
  /**
   * Declares that all instances connect to the same member of a Galera or multi-primary Group Replication cluster,
   * which is otherwise refused. Default false.
   */
  readonly singleWriter?: boolean;
}

/** The backend behind {@link mysql}. */
export class MysqlBackend implements Backend<MysqlClient> {
  readonly name = 'mysql';
  readonly guarantees: Guarantees = {
    guard: 'caller-transaction',
    // A replica that takes over has only the writes that reached it.
    afterFailover: 'may-forget',
    waiters: 'unfair',
    watch: 'hint',
    ttlMinMs: 10,
  };
  readonly leases: LeaseStore;
  readonly records: RecordStore;
  readonly logs: LogStore;
  readonly meters: RateLimitStore;
  readonly actors: ActorStore;
  readonly joined: TransactionalStore<MysqlClient>;
  readonly transactions: MysqlTransactions;
  readonly outboxes: OutboxStore<MysqlClient>;
  readonly queues: QueueStore<MysqlClient>;
  readonly streams: StreamStore<MysqlClient>;
  readonly migration: string;
  readonly #query: Query;
  readonly #due: MysqlDue;
  readonly #connection: LeaseConnection<MysqlClient>;
  readonly #prepare: () => Promise<void>;
  #hasQueues = false;
  #queueRefusal: EngineError | undefined;

  constructor(client: MysqlClient, options: MysqlOptions = {}) {
    checkKnown('mysql', options, OPTIONS);
    const { database, singleWriter = false, env = processEnv() } = options;
    if (typeof singleWriter !== 'boolean')
      throw invalid(`singleWriter must be true or false, not ${shown(singleWriter)}`);
    const tables = tablesIn(database);
    const warnings = new Warnings(options);
    const uncheckedQuery = queryOf(client, 'client');
    const oneWriter = new Precondition(() => refuseSeveralWriters(uncheckedQuery));
    oneWriter.isMet = singleWriter;
    const poolQuery = oneWriter.before(outsideTransactions(client, uncheckedQuery));
    const connection = new LeaseConnection(env, client, warnings, () => adaptMysqlPool(client));
    const queryIn = (lane: Lane): Query =>
      oneWriter.before(outsideTransactions(client, queryOf(client, 'client', connection.route(lane))));
    const query = queryIn('other');
    const expiry = new MysqlExpiry(env, warnings, query, tables);
    const place = new PlaceCheck(env, placeQueries(client, uncheckedQuery, database !== undefined));
    this.#query = query;
    this.#connection = connection;
    this.#prepare = async () => {
      await checkProduct(uncheckedQuery);
      await checkDurability(poolQuery, warnings);
      if (singleWriter) this.#queueRefusal = await queueRefusal(uncheckedQuery);
      if (this.#hasQueues && this.#queueRefusal !== undefined) throw this.#queueRefusal;
      await prepareSchema(poolQuery, { env, warnings, client, database });
      isKnown.isMet = true;
      expiry.recheck();
      await place.learn();
    };
    this.migration = migrationScript(database);
    this.leases = new MysqlLeases(client, connection, queryIn, tables);
    this.records = new MysqlRecords(query, tables, expiry);
    this.logs = new MysqlLogs(query, tables);
    this.actors = new MysqlActors(query, tables);
    // Rate limits stay off the reserved connection. They bound their own requests by the state of the pool.
    const limits = metered(client, poolQuery);
    this.meters = new MysqlMeters(limits.query, tables, limits.pool);
    this.transactions = new MysqlTransactions({ env, oneWriter, client, tables, expiry });
    const ownTransactions = new MysqlTransactions({ env, oneWriter, client, tables, expiry, endsStalled: true });
    this.outboxes = new MysqlOutboxes({
      tables,
      query,
      within: queryWithin,
      writeWithin: async (tx, sql, values) => void (await writeWithin(tx, sql, values)),
      transactions: ownTransactions,
      expectPool: () => poolOf(client),
      check: (under) => checkHeld(query, tables, under),
    });
    const previews = new Previews(env);
    this.queues = new MysqlQueues({
      previews,
      env,
      tables,
      connection,
      query: poolQuery,
      queryIn,
      transactions: ownTransactions,
    });
    this.streams = new MysqlStreams({
      env,
      tables,
      query: poolQuery,
      consumerQuery: query,
      transactions: ownTransactions,
      wakeups: new LocalWakeups(env, connection),
    });
    place.protect(this);
    const isKnown = checkBeforeFirstUse(this, () => checkedVersion(query, tables));
    this.#due = new MysqlDue(query, tables, previews);
    this.joined = {
      guard: (tx, name, token) => guard(queryWithin(tx), tables, { name, token }),
      records: (tx) => new MysqlRecords(queryWithin(tx), tables, expiry, true),
      logs: (tx) => new MysqlLogs(queryWithin(tx), tables),
      identify: identifyTransaction,
    };
  }

  due(queries: readonly DueQuery[]): Promise<(DueAnswer | undefined)[]> {
    return this.#due.answer(queries);
  }

  async now(): Promise<number> {
    return Number((await this.#query(`select ${NOW} as now`)).rows[0]!['now']) / 1000;
  }

  declareUse(use: BackendUse): EngineError | undefined {
    if (use !== 'queues') return undefined;
    this.#hasQueues = true;
    return this.#queueRefusal;
  }

  /** Creates, upgrades or repairs the schema. Without DDL privileges, or on a replica, it only checks it. */
  prepare(): Promise<void> {
    return this.#prepare();
  }

  /** Keeps one of the pool's connections for renewals and commits. */
  reserveConnection(id: string, forMs: number): void {
    if (forMs > 0) this.#connection.hold(id, forMs);
    else this.#connection.drop(id);
  }

  /** Returns the connection that is reserved for lease renewals to the pool. */
  disconnect(): void {
    this.#connection.disconnect();
  }
}

/**
 * Creates a coordinator on MySQL or MariaDB, using your `mysql2` pool. It opens no connections of its own. While it
 * holds locks or runs queue workers, it keeps one of the pool's connections for renewals. Call `prepare()` to create
 * its tables.
 *
 * The `tx` that Quorate passes is a promise-based connection, even for a callback pool. If you return a connection to
 * the pool with a transaction open, Quorate's writes on it reject with an unknown outcome. After `in-progress` from
 * `once()` in your own transaction, roll back immediately, because neighbouring keys wait for it. Use `read committed`
 * for batches that roll back to savepoints.
 *
 * @example
 * const shared = mysql(createPool(process.env.DATABASE_URL));
 * await shared.prepare();
 */
export function mysql<Own extends MysqlPromiseClient>(
  client: MysqlPool<Own> | { promise(): MysqlPool<Own> },
  options?: MysqlOptions,
): TypedCoordinator<MysqlClient, Own>;
export function mysql(client: MysqlClient, options?: MysqlOptions): Coordinator<MysqlClient>;
export function mysql(given: MysqlClient, options: MysqlOptions = {}): Coordinator<MysqlClient> {
  const client = unwrapped(given);
  const backend = new MysqlBackend(client, options);
  routeWarnings(options, client);
  return new Coordinator(
    backend,
    options.env ?? processEnv(),
    listenForErrors(has(client, 'getConnection') ? client : undefined),
    options,
  );
}

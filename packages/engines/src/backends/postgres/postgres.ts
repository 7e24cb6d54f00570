import { Kv, type KvEnv } from '@quorate/cluster/kv';
import type { TypedCoordinator } from '../../api/typed-coordinator.ts';
import { Coordinator } from '../../coordinator.ts';
import type { ActorStore } from '../../ports/actor-store.ts';
import type {
  Backend,
  Guarantees,
  LogStore,
  RateLimitStore,
  RecordStore,
  TransactionalStore,
} from '../../ports/backend.ts';
import type { DueAnswer, DueQuery } from '../../ports/due-work.ts';
import type { OutboxStore } from '../../ports/outbox-store.ts';
import type { QueueStore } from '../../ports/queue-store.ts';
import type { StreamStore } from '../../ports/stream-store.ts';
import type { Transactions } from '../../ports/transactions.ts';
import { BACKEND_OPTIONS, type BackendOptions } from '../../runtime/options.ts';
import { processEnv } from '../../runtime/process/process-env.ts';
import { checkKnown, type Names, refuseInherited, refuseMisread } from '../../runtime/validation/arguments.ts';
import { Warnings } from '../../runtime/warnings.ts';
import { LeaseConnection } from '../sql/lease-connection.ts';
import { has, hasOnlyOne, metered } from '../sql/pool.ts';
import { PlaceCheck } from '../sql/transaction-place.ts';
import { routeWarnings } from '../support/drivers/client-warnings.ts';
import { listenForErrors } from '../support/drivers/error-listener.ts';
import { checkBeforeFirstUse } from '../support/newer-format.ts';
import { PostgresActors } from './actors.ts';
import {
  isPool,
  type PgClient,
  type PgPool,
  type PostgresClient,
  type PostgresJsClient,
  type PostgresJsPool,
  type Query,
  queryOf,
  unwrapped,
} from './client.ts';
import { preparedQuery } from './driver/automatic-prepares.ts';
import { identifyTransaction, type QueryWithin, queryWithin } from './driver/in-transaction.ts';
import { adaptPgPool } from './driver/pg-pool-adapter.ts';
import type { PgliteClient, PgliteDatabase } from './driver/pglite.ts';
import { adaptPostgresJs } from './driver/postgres-js-pool-adapter.ts';
import { refuseBinary } from './driver/unsafe-clients.ts';
import { PostgresDue } from './due.ts';
import { MICROSECONDS } from './expressions.ts';
import { PostgresKvStore } from './kv/store.ts';
import { PostgresLeases } from './leases/leases.ts';
import { usablePoolListener } from './leases/pool-listener.ts';
import { type Listener, listenerOn, owning, type PostgresSubscriber } from './leases/subscriber.ts';
import { PostgresLogs } from './logs.ts';
import { PostgresMeters } from './meters/postgres-meters.ts';
import { checkedVersion } from './migrations/inspection.ts';
import { prepareSchema } from './migrations/prepare.ts';
import { migrationScript } from './migrations/script.ts';
import { PostgresOutboxes } from './outboxes.ts';
import { placeQueries } from './place.ts';
import { PostgresQueues } from './queues/queues.ts';
import { expiryTableCheck, PostgresRecords } from './records.ts';
import { tablesIn } from './schema.ts';
import { PostgresStreams } from './streams/streams.ts';
import { PostgresTransactions } from './transactions.ts';
import { refuseTablesElsewhere, urlSchemaOf } from './url-schema.ts';
import { Wakeups } from './wakeups.ts';

const OPTIONS: Names<PostgresOptions> = { schema: true, prepares: true, subscriber: true, ...BACKEND_OPTIONS };

/** Options of {@link postgres}. */
export interface PostgresOptions extends BackendOptions {
  /**
   * The schema that holds Quorate's tables. Default: the `?schema=` of the pool's URL, or else the `search_path`.
   *
   * Work is refused in a transaction that leads to other tables than the pool's: on another server, in another
   * database, or through its `search_path`. `prepare()` refuses a `?schema=` that lacks the tables if the `search_path`
   * has them.
   */
  readonly schema?: string;
  /**
   * Whether to use prepared statements, which saves planning time. A pooler in transaction mode must support them, as
   * PgBouncer 1.21 and later does with `max_prepared_statements`. By default, they are used on a `pg.Pool` that
   * connects straight to the server. Statements in your transactions are never prepared.
   */
  readonly prepares?: boolean;
  /**
   * A dedicated connection for `LISTEN`, so that lock waiters are notified instead of polling. It must not go through a
   * pooler in transaction mode. A `pg.Pool` that connects straight to the server needs none.
   *
   * Pass a connected `pg.Client`, a postgres.js client, or a function that creates a `pg.Client`. With a function, a
   * lost connection is replaced, and `close()` ends it.
   *
   * A function that connects the client itself must add an `error` listener first.
   */
  readonly subscriber?: PostgresSubscriber;
}

/** The backend behind {@link postgres}. */
export class PostgresBackend implements Backend<PostgresClient> {
  readonly name = 'postgres';
  readonly guarantees: Guarantees = {
    guard: 'caller-transaction',
    // Leases survive only if a synchronous standby takes over.
    afterFailover: 'may-forget',
    waiters: 'unfair',
    watch: 'hint',
    ttlMinMs: 10,
  };
  readonly leases: PostgresLeases;
  readonly records: RecordStore;
  readonly logs: LogStore;
  readonly meters: RateLimitStore;
  readonly actors: ActorStore;
  readonly joined: TransactionalStore<PostgresClient>;
  readonly transactions: Transactions<PostgresClient>;
  readonly outboxes: OutboxStore<PostgresClient>;
  readonly queues: QueueStore<PostgresClient>;
  readonly streams: StreamStore<PostgresClient>;
  readonly migration: string;
  readonly #wakeups: Wakeups;
  readonly #kvStore: PostgresKvStore;
  readonly #query: Query;
  readonly #due: PostgresDue;
  readonly #connection: LeaseConnection<PostgresClient>;
  readonly #prepare: () => Promise<void>;

  constructor(client: PostgresClient, options: PostgresOptions = {}) {
    checkKnown('postgres', options, OPTIONS);
    const { prepares, subscriber, env = processEnv() } = options;
    const warnings = new Warnings(options);
    refuseMisread('prepares', prepares, Boolean(prepares));
    const poolQuery = queryOf(client, 'client', { warnings, prepares: () => Boolean(prepares) });
    refuseBinary(client);
    const urlSchema = options.schema === undefined ? urlSchemaOf(client) : undefined;
    const schema = options.schema ?? urlSchema;
    const connection = new LeaseConnection(
      env,
      client,
      warnings,
      () => adaptPgPool(client) ?? adaptPostgresJs(client, env),
    );
    const route = connection.route('other');
    const query = preparedQuery({ env, warnings, client, prepares }, route);
    const within: QueryWithin = (tx) => queryWithin(tx, warnings);
    const tables = tablesIn(schema, isPool(client) && !hasOnlyOne(client));
    const tablesWithin = tablesIn(schema);
    const hasExpiryTable = expiryTableCheck(tables);
    const leaseQuery = preparedQuery({ env, warnings, client, prepares }, connection.route('lease'));
    const records = new PostgresRecords(query, tables, hasExpiryTable, undefined, leaseQuery);
    const recordsIn = (tx: PostgresClient): PostgresRecords =>
      new PostgresRecords(within(tx), tablesWithin, hasExpiryTable, isPool(client) ? records : undefined);
    this.#query = query;
    this.#connection = connection;
    const place = new PlaceCheck(env, placeQueries(client, poolQuery, within, schema !== undefined));
    this.#prepare = async () => {
      if (urlSchema !== undefined) await refuseTablesElsewhere(poolQuery, urlSchema);
      await prepareSchema(poolQuery, { env, warnings, client, schema });
      isKnown.isMet = true;
      await place.learn();
    };
    this.migration = migrationScript(schema);
    this.leases = new PostgresLeases({ env, warnings, client, connection, tables, prepares, subscriber });
    this.records = records;
    this.logs = new PostgresLogs(query, tables);
    this.actors = new PostgresActors(queryOf(client, 'client', { warnings, route }), tables);
    // Rate limits stay off the reserved connection. They bound their own requests by the state of the pool.
    const limits = metered(client, preparedQuery({ env, warnings, client, prepares }), prepares);
    this.meters = new PostgresMeters(
      limits.query,
      tables,
      () => env.random.stream('engine places').float(),
      limits.pool,
    );
    this.transactions = new PostgresTransactions({ env, warnings, client, recordTable: tables.record, recordsIn });
    const listener = (): Listener | undefined =>
      subscriber === undefined ? usablePoolListener(env, client, connection) : listenerOn(subscriber, env, warnings);
    const unprepared = queryOf(client, 'client', { warnings });
    const prepared = preparedQuery({ env, warnings, client, prepares });
    const wakeups = new Wakeups({ env, query: prepared, tables, isPool: isPool(client), connection, listener });
    this.#wakeups = wakeups;
    // These statements are never prepared, because the table can grow from empty to millions between two analyses.
    this.outboxes = new PostgresOutboxes(queryOf(client, 'client', { warnings, route }), within, tables, wakeups);
    this.queues = new PostgresQueues({ env, warnings, client, connection, tables, wakeups, prepares });
    const consumerQuery = queryOf(client, 'client', { warnings, route });
    this.streams = new PostgresStreams({ query: unprepared, consumerQuery, within, tables, wakeups });
    place.protect(this);
    const isKnown = checkBeforeFirstUse(this, () => checkedVersion(consumerQuery, schema));
    this.#due = new PostgresDue(queryOf(client, 'client', { warnings, route }), tables, wakeups);
    this.#kvStore = new PostgresKvStore({
      env,
      query: queryOf(client, 'client', { warnings }),
      within,
      transactions: this.transactions,
      tables,
    });
    this.joined = {
      guard: (tx, name, token) => this.leases.guard(tx, { name, token }),
      records: recordsIn,
      logs: (tx) => new PostgresLogs(within(tx), tablesWithin),
      identify: (tx) => identifyTransaction(tx, warnings),
    };
  }

  /** Opens the transactional key-value API. */
  kv({ env, signal }: { readonly env: KvEnv; readonly signal: AbortSignal }): Kv {
    return new Kv(this.#kvStore, env, { signal });
  }

  due(queries: readonly DueQuery[]): Promise<(DueAnswer | undefined)[]> {
    return this.#due.answer(queries);
  }

  async now(): Promise<number> {
    const [row] = await this.#query(`select ${MICROSECONDS('clock_timestamp()')} as now`);
    return Number(row?.['now']) / 1000;
  }

  /** Creates, upgrades or repairs the schema. Without DDL privileges, or on a standby, it only checks it. */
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
    this.#wakeups.disconnect();
    this.#connection.disconnect();
  }
}

/**
 * Creates a coordinator on PostgreSQL, using your `pg` or postgres.js pool, or PGlite. It works behind a pooler in
 * transaction mode and opens no connections of its own. While it holds or waits for locks, it keeps one of the pool's
 * connections. Call `prepare()` to create its tables.
 *
 * Names, message keys and message bodies must fit the database's encoding. The `binary` option of `pg` is refused. Give
 * a `pg.native` pool a `query_timeout`, or `once()` can hang when the server ends a session.
 *
 * @example
 * const shared = postgres(new pg.Pool());
 * await shared.prepare();
 */
export function postgres<Own extends PgClient>(
  client: PgPool<Own>,
  options?: PostgresOptions,
): TypedCoordinator<PgClient, Own>;
export function postgres(client: PgClient, options?: PostgresOptions): Coordinator<PgClient>;
export function postgres<Own extends PostgresJsClient>(
  client: PostgresJsPool<Own>,
  options?: PostgresOptions,
): TypedCoordinator<PostgresJsClient, PostgresJsClient & Own>;
export function postgres(client: PostgresJsClient, options?: PostgresOptions): Coordinator<PostgresJsClient>;
export function postgres<Own extends PgliteClient>(
  client: PgliteDatabase<Own>,
  options?: PostgresOptions,
): TypedCoordinator<PgliteClient, Own>;
export function postgres(client: PostgresClient, options?: PostgresOptions): Coordinator<PostgresClient>;
export function postgres(given: PostgresClient | PgliteClient, options: PostgresOptions = {}): Coordinator<unknown> {
  const client = unwrapped(given as PostgresClient);
  const own = owning(options?.subscriber);
  if (own !== undefined) for (const name of ['schema', 'prepares'] as const) refuseInherited(options, name);
  const backend = new PostgresBackend(client, own === undefined ? options : { ...options, subscriber: own.connect });
  // A single connection never recovers, so the application must decide whether its error ends the process.
  const pool = has(client, 'totalCount') ? client : undefined;
  routeWarnings(options, pool, options.subscriber);
  const errorListener = listenForErrors(pool, options.subscriber);
  return new Coordinator(
    backend,
    options.env ?? processEnv(),
    {
      [Symbol.dispose]() {
        own?.[Symbol.dispose]();
        errorListener[Symbol.dispose]();
      },
    },
    options,
  );
}

import type { TypedCoordinator } from '../../api/typed-coordinator.ts';
import { Coordinator } from '../../coordinator.ts';
import type { Guarantees, LogStore, RateLimitStore, RecordStore, TransactionalStore } from '../../ports/backend.ts';
import type { OutboxEngine, OutboxStore } from '../../ports/outbox-store.ts';
import type { TransactionalEngine, Transactions } from '../../ports/transactions.ts';
import { BACKEND_OPTIONS, type BackendOptions } from '../../runtime/options.ts';
import { processEnv } from '../../runtime/process/process-env.ts';
import { checkKnown, type Names, warnIfInherited, warnIfMisread } from '../../runtime/validation/arguments.ts';
import { Warnings } from '../../runtime/warnings.ts';
import { has, hasOnlyOne, metered } from '../sql/pool.ts';
import { hearErrors } from '../support/error-listener.ts';
import {
  isShared,
  type PgClient,
  type PgPool,
  type PostgresClient,
  type PostgresJsClient,
  type PostgresJsPool,
  type Query,
  queryOf,
  queryWithin,
  unwrapped,
} from './client.ts';
import { warnOfBinary, warnOfOpenTransactions } from './driver/unsafe-clients.ts';
import { MICROSECONDS } from './expressions.ts';
import { PostgresLeases } from './leases/leases.ts';
import { owning, type PostgresSubscriber, turnsOn } from './leases/subscriber.ts';
import { PostgresLine } from './leases/wait-queue.ts';
import { PostgresMeters } from './meters.ts';
import { type PrepareOptions, prepareSchema } from './migrations/prepare.ts';
import { migrationScript } from './migrations/script.ts';
import { PostgresOutboxes } from './outboxes.ts';
import { hasEndsIn, PostgresLogs, PostgresRecords } from './records.ts';
import { tablesIn } from './schema.ts';
import { PostgresTransactions } from './transactions.ts';

const OPTIONS: Names<PostgresOptions> = { schema: true, prepares: true, subscriber: true, ...BACKEND_OPTIONS };

/** Options of {@link postgres}. */
export interface PostgresOptions extends BackendOptions {
  /** The schema that holds Quorate's tables. By default, the connection's `search_path` decides. */
  readonly schema?: string;
  /**
   * Whether to use prepared statements, which saves planning time. A pooler in transaction mode must support them, as
   * PgBouncer 1.21 and later does with `max_prepared_statements`. Default false.
   */
  readonly prepares?: boolean;
  /**
   * A dedicated connection for `LISTEN`, so that lock waiters are notified instead of polling. It must not go through a
   * pooler in transaction mode. None by default.
   *
   * Pass a connected `pg.Client`, a postgres.js client, or a function that creates a `pg.Client`. With a function, a
   * lost connection is replaced, and `close()` ends it.
   */
  readonly subscriber?: PostgresSubscriber;
}

/** The backend behind {@link postgres}. */
export class PostgresBackend implements TransactionalEngine<PostgresClient>, OutboxEngine<PostgresClient> {
  readonly name = 'postgres';
  readonly guarantees: Guarantees = {
    guard: 'caller-transaction',
    // Kept only where a synchronous standby takes over.
    afterFailover: 'may-forget',
    waiters: 'unfair',
    watch: 'hint',
    ttlMinMs: 10,
  };
  readonly leases: PostgresLeases;
  readonly records: RecordStore;
  readonly logs: LogStore;
  readonly meters: RateLimitStore;
  readonly joined: TransactionalStore<PostgresClient>;
  readonly transactions: Transactions<PostgresClient>;
  readonly outboxes: OutboxStore<PostgresClient>;
  readonly migration: string;
  readonly #query: Query;
  readonly #prepareOptions: PrepareOptions;

  constructor(client: PostgresClient, options: PostgresOptions = {}) {
    checkKnown('postgres', options, OPTIONS);
    const { schema, prepares = false, subscriber, env = processEnv() } = options;
    warnIfMisread('prepares', prepares, Boolean(prepares));
    const query = queryOf(client, 'client', prepares);
    warnOfOpenTransactions(client);
    warnOfBinary(client);
    const tables = tablesIn(schema, isShared(client) && !hasOnlyOne(client));
    const tablesWithin = tablesIn(schema);
    const hasEnds = hasEndsIn(tables);
    const records = new PostgresRecords(query, tables, hasEnds);
    const outside = isShared(client) ? records : undefined;
    const recordsIn = (tx: PostgresClient): PostgresRecords =>
      new PostgresRecords(queryWithin(tx), tablesWithin, hasEnds, outside);
    this.#query = query;
    this.migration = migrationScript(schema);
    this.#prepareOptions = { schema, needsWaitQueues: subscriber !== undefined, warnings: new Warnings(options) };
    const line = subscriber && new PostgresLine(query, tables, ...turnsOn(subscriber, env));
    this.leases = new PostgresLeases(query, tables, line, client);
    this.records = records;
    this.logs = new PostgresLogs(query, tables);
    const limits = metered(client, query, prepares);
    this.meters = new PostgresMeters(
      limits.query,
      tables,
      () => env.random.stream('engine places').float(),
      limits.pool,
    );
    this.transactions = new PostgresTransactions(env, client, tables.record, recordsIn);
    // Planned each time: the table goes from empty to millions between two analyses.
    this.outboxes = new PostgresOutboxes(queryOf(client, 'client'), tables);
    this.joined = {
      guard: (tx, name, token) => this.leases.guard(tx, { name, token }),
      records: recordsIn,
      logs: (tx) => new PostgresLogs(queryWithin(tx), tablesWithin),
    };
  }

  async now(): Promise<number> {
    const [row] = await this.#query(`select ${MICROSECONDS('clock_timestamp()')} as now`);
    return Number(row?.['now']) / 1000;
  }

  /** Creates or upgrades the tables. Without DDL privileges, or on a standby, it succeeds if version 1 is in place. */
  prepare(): Promise<void> {
    return prepareSchema(this.#query, this.#prepareOptions);
  }
}

/**
 * Creates a coordinator on PostgreSQL, using your `pg` or postgres.js pool. It works behind a pooler in transaction
 * mode, opens no connections of its own, and holds none while waiting for a lock. Call `prepare()` to create its
 * tables.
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
export function postgres(client: PostgresClient, options?: PostgresOptions): Coordinator<PostgresClient>;
export function postgres(given: PostgresClient, options: PostgresOptions = {}): Coordinator<PostgresClient> {
  const client = unwrapped(given);
  const own = owning(options?.subscriber);
  if (own !== undefined) for (const name of ['schema', 'prepares'] as const) warnIfInherited(options, name);
  const engine = new PostgresBackend(client, own === undefined ? options : { ...options, subscriber: own.connect });
  // A single connection that has ended never comes back: whether the process goes on without is for the application to say.
  const pool = has(client, 'totalCount') ? client : undefined;
  const ears = hearErrors(pool, options.subscriber);
  return new Coordinator(
    engine,
    options.env ?? processEnv(),
    {
      [Symbol.dispose]() {
        own?.[Symbol.dispose]();
        ears[Symbol.dispose]();
      },
    },
    options,
  );
}

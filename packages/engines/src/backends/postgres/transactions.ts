/** The transactions of `once()`, on the application's own client. */
import { reasonOf } from '@quorate/patterns/base';
import {
  anotherTransaction,
  type Pinned,
  ROLLBACK_MS,
  type Transactions,
  type TransactionWork,
  undoing,
} from '../../ports/transactions.ts';
import { type EngineEnv, withTimeout } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { Warnings } from '../../runtime/warnings.ts';
import { has } from '../sql/pool.ts';
import { scoped, TransactionScope } from '../sql/transaction-scope.ts';
import { type PgClient, type PostgresClient, type Query, queryOf } from './client.ts';
import { isInTransaction, queryWithin } from './driver/in-transaction.ts';
import { connectOutsideTransaction } from './driver/open-transactions.ts';
import { isPgliteDatabase, withPglite } from './driver/pglite.ts';
import { type PostgresJs, withPostgresJs } from './driver/postgres-js-transaction.ts';
import { expectCommitted } from './driver/rows.ts';
import { faultOf, isInFailedTransaction, isNotQueryable, isReadOnly, translatingErrors } from './errors.ts';
import { TRANSACTION_START } from './expressions.ts';
import type { PostgresRecords } from './records.ts';

interface PgPoolClient extends PgClient {
  on(event: 'error', listener: () => void): unknown;
  off(event: 'error', listener: () => void): unknown;
  release(error?: unknown): void;
}
interface PgPool extends PgClient {
  connect(): Promise<PgPoolClient>;
}

interface ClaimState {
  readonly begun: string;
  /** Storing a result may fail: the transaction is read-only, lacks the privilege, or has a fixed snapshot. */
  readonly mayNotStore: boolean;
  /** The server has a synchronous standby, and the transaction may lock rows, which makes its commit wait for it. */
  readonly isSynchronous: boolean;
}

const SCHEMA = `(pg_identify_object('pg_class'::regclass, $2::text::regclass, 0)).schema`;
/**
 * The text that is hashed for a claim. Advisory locks span the database, so it includes the table's actual schema,
 * whether that is configured or found through `search_path`. Released processes use exactly this spelling.
 */
const CLAIM_KEY = `concat('"' || nullif(btrim(${SCHEMA}, '"'), 'public') || '".', 'quorate_record ', $1::text)`;

export interface TransactionOptions {
  readonly env: EngineEnv;
  readonly warnings: Warnings;
  readonly client: PostgresClient;
  /** Claims are scoped to this table, so that schemas do not share keys. */
  readonly recordTable: string;
  readonly recordsIn: (tx: PostgresClient) => PostgresRecords;
}

export class PostgresTransactions implements Transactions<PostgresClient> {
  readonly faultOf: typeof faultOf = faultOf;
  readonly #client: PostgresClient;
  readonly #env: EngineEnv;
  readonly #warnings: Warnings;
  readonly #record: string;
  /** What the latest `claim` found out about each transaction. */
  readonly #claims = new WeakMap<PostgresClient, ClaimState>();
  readonly #recordsIn: (tx: PostgresClient) => PostgresRecords;

  constructor({ env, warnings, client, recordTable: record, recordsIn }: TransactionOptions) {
    this.#warnings = warnings;
    this.#env = env;
    this.#recordsIn = recordsIn;
    this.#client = client;
    this.#record = record;
  }

  /** A getter rather than a field, so that logging the backend does not print the client's password. */
  get client(): PostgresClient {
    return this.#client;
  }

  run<T>(work: TransactionWork<PostgresClient, T>): Promise<T> {
    const { client } = this;
    if (isPgliteDatabase(client)) return withPglite(client, work as TransactionWork<object, T>);
    if (has(client, 'begin')) return withPostgresJs(client as PostgresJs, work, this.#warnings);
    if (has(client, 'totalCount')) return withPool(this.#env, client as unknown as PgPool, work);
    const message =
      'a single connection supports only one transaction at a time: pass the pool itself to postgres(), not a wrapper, or pass your transaction as tx';
    throw new EngineError('unsupported', message);
  }

  /**
   * The lock ends with the transaction, also behind a pooler. Two names with the same hash only exclude each other
   * briefly.
   */
  async claim(tx: PostgresClient, name: string): Promise<boolean> {
    const statement = `select pg_try_advisory_xact_lock(hashtextextended(${CLAIM_KEY}, 0)) as done, ${TRANSACTION_START} as begun,
  current_setting('transaction_isolation') in ('repeatable read', 'serializable')
  or current_setting('transaction_read_only')::boolean or not has_table_privilege($2::text, 'insert') as doubtful,
  current_setting('synchronous_standby_names') <> ''
  and not current_setting('transaction_read_only')::boolean and has_table_privilege($2::text, 'update') as synchronous`;
    const [row] = await queryWithin(tx, this.#warnings)(statement, [name, this.#record]);
    const { done, begun, doubtful, synchronous } = row ?? {};
    this.#claims.set(tx, {
      begun: begun as string,
      mayNotStore: doubtful === true,
      isSynchronous: synchronous === true,
    });
    return done === true;
  }

  /** A row lock is written to the WAL after the row itself, so the commit waits until the standby has both. */
  async confirm(tx: PostgresClient, name: string): Promise<void> {
    if (!this.#claims.get(tx)!.isSynchronous) return;
    await queryWithin(tx, this.#warnings)(
      `select 1 as done from ${this.#record} where key = $1 for key share skip locked`,
      [name],
    );
  }

  add(tx: PostgresClient, name: string, value: Uint8Array): Promise<boolean> {
    return this.#add(tx, this.#claims.get(tx)!.begun, name, value);
  }

  async pin(tx: PostgresClient, name: string): Promise<Pinned> {
    const { begun } = this.#claims.get(tx)!;
    // If the driver does not report the transaction status, ask now. Otherwise the error would come only after the
    // work.
    if (
      !isInTransaction(tx) &&
      (await queryWithin(tx, this.#warnings)(`select ${TRANSACTION_START} as begun`))[0]?.['begun'] !== begun
    )
      throw anotherTransaction();
    return { add: (value) => this.#add(tx, begun, name, value) };
  }

  async #add(tx: PostgresClient, begun: string, name: string, value: Uint8Array): Promise<boolean> {
    const isStored = await this.#recordsIn(tx).addWithin(begun, name, value);
    if (isStored === undefined) throw anotherTransaction();
    return isStored;
  }

  /**
   * Tries the insert before the work starts. The server rejects it if the snapshot hides a newer record, or if the
   * transaction may not write. A new transaction needs this too, because its snapshot predates the claim.
   */
  async latest(tx: PostgresClient, name: string): Promise<undefined> {
    const { mayNotStore, begun } = this.#claims.get(tx)!;
    if (!mayNotStore) return;
    const query = queryWithin(tx, this.#warnings);
    await query(
      `insert into ${this.#record} (key, value, rev) select $1, '', 0 where ${TRANSACTION_START} = $2 on conflict do nothing`,
      [name, begun],
    );
    await query(`delete from ${this.#record} where key = $1 and ${TRANSACTION_START} = $2`, [name, begun]);
  }
}

/** The connection's previous user may have left it in a failed transaction, which can only be rolled back. */
async function begin(query: Query): Promise<void> {
  try {
    await query('begin');
  } catch (error) {
    if (!isInFailedTransaction(error)) throw error;
    await query('rollback; begin');
  }
}

async function withPool<T>(env: EngineEnv, pool: PgPool, work: TransactionWork<PostgresClient, T>): Promise<T> {
  const client = await translatingErrors(() => connectOutsideTransaction(pool, (connection) => connection));
  const query = queryOf(client, 'tx');
  const scope = new TransactionScope();
  // A query on a broken connection does not report the cause. Without a listener, the event would also end the process.
  let ending: unknown;
  const note = (error?: unknown): void => {
    ending ??= error;
  };
  client.on('error', note);
  const checkIn = (broken?: unknown): void => {
    client.off('error', note);
    client.release(broken);
  };
  let result: T;
  try {
    await begin(query);
    result = await work(scoped(scope, client, ['query']), scope).finally(scope.end);
    expectCommitted(await translatingErrors(() => client.query('commit')));
  } catch (error) {
    // A connection that is read-only or cannot roll back is discarded. A slow one keeps its slot in the pool, because
    // its session would keep waiting on the server beside its replacement.
    const rollBack = (): Promise<unknown> => query('rollback');
    const rolledBack = scope.hadCursor ? withTimeout(env, ROLLBACK_MS, 'rolling back', rollBack) : rollBack();
    await undoing(env, () => rolledBack.then(() => checkIn(isReadOnly(error) ? error : undefined), checkIn));
    if (ending !== undefined && isNotQueryable(error)) error.message += `: ${reasonOf(ending)}`;
    throw error;
  }
  checkIn();
  return result;
}

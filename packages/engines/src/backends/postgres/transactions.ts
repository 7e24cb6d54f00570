/** Transactions on the application's own client. */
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
import { has } from '../sql/pool.ts';
import { Loan, lend } from '../sql/transaction-scope.ts';
import { type PgClient, type PostgresClient, type Query, queryOf } from './client.ts';
import { isInTransaction, queryWithin } from './driver/in-transaction.ts';
import { expectCommitted } from './driver/rows.ts';
import { isInFailedTransaction, isNotQueryable, isReadOnly, translatingErrors } from './errors.ts';
import type { Warnings } from '../../runtime/warnings.ts';
import { type PostgresJs, withPostgresJs } from './driver/postgres-js-transaction.ts';
import { BEGUN } from './expressions.ts';
import type { PostgresRecords } from './records.ts';

interface PgPoolClient extends PgClient {
  on(event: 'error', listener: () => void): unknown;
  off(event: 'error', listener: () => void): unknown;
  release(error?: unknown): void;
}
interface PgPool extends PgClient {
  connect(): Promise<PgPoolClient>;
}

interface Known {
  readonly begun: string;
  /** It may not be let write an answer: it only reads, lacks the right, or sees for ever what there was when it began to look. */
  readonly isDoubtful: boolean;
  /** It may lock a row, and its commit then waits for a standby. */
  readonly isSynchronous: boolean;
}

const SCHEMA = `(pg_identify_object('pg_class'::regclass, $2::text::regclass, 0)).schema`;
/** Locks are of the whole database: so that of a name is called after the schema in which the table is, whether that was said or is found by `search_path`. Earlier builds spelled it so. */
const CLAIMED = `concat('"' || nullif(btrim(${SCHEMA}, '"'), 'public') || '".', 'quorate_record ', $1::text)`;

export interface TransactionOptions {
  readonly env: EngineEnv;
  readonly warnings: Warnings;
  readonly client: PostgresClient;
  /** Claims are scoped to this table, so that schemas do not share keys. */
  readonly recordTable: string;
  readonly recordsIn: (tx: PostgresClient) => PostgresRecords;
}

export class PostgresTransactions implements Transactions<PostgresClient> {
  readonly #client: PostgresClient;
  readonly #env: EngineEnv;
  readonly #warnings: Warnings;
  readonly #record: string;
  /** As of their last claim. */
  readonly #known = new WeakMap<PostgresClient, Known>();
  readonly #recordsIn: (tx: PostgresClient) => PostgresRecords;

  constructor({ env, warnings, client, recordTable: record, recordsIn }: TransactionOptions) {
    this.#warnings = warnings;
    this.#env = env;
    this.#recordsIn = recordsIn;
    this.#client = client;
    this.#record = record;
  }

  /** No field: who logs an engine would print its password. */
  get client(): PostgresClient {
    return this.#client;
  }

  run<T>(work: TransactionWork<PostgresClient, T>): Promise<T> {
    const { client } = this;
    if (has(client, 'begin')) return withPostgresJs(client as PostgresJs, work, this.#warnings);
    if (has(client, 'totalCount')) return withPool(this.#env, client as unknown as PgPool, work);
    const message =
      'a single connection supports only one transaction at a time: pass the pool itself to postgres(), not a wrapper, or pass your transaction as tx';
    throw new EngineError('unsupported', message);
  }

  /** The server gives it back with the transaction, also behind a pooler. Two names with one hash exclude each other for a moment, no more. */
  async claim(tx: PostgresClient, name: string): Promise<boolean> {
    const statement = `select pg_try_advisory_xact_lock(hashtextextended(${CLAIMED}, 0)) as done, ${BEGUN} as begun,
  current_setting('transaction_isolation') in ('repeatable read', 'serializable')
  or current_setting('transaction_read_only')::boolean or not has_table_privilege($2::text, 'insert') as doubtful,
  current_setting('synchronous_standby_names') <> ''
  and not current_setting('transaction_read_only')::boolean and has_table_privilege($2::text, 'update') as synchronous`;
    const [row] = await queryWithin(tx, this.#warnings)(statement, [name, this.#record]);
    const { done, begun, doubtful, synchronous } = row ?? {};
    this.#known.set(tx, { begun: begun as string, isDoubtful: doubtful === true, isSynchronous: synchronous === true });
    return done === true;
  }

  /** The lock of a row is written to the server's log, behind that row. */
  async confirm(tx: PostgresClient, name: string): Promise<void> {
    if (!this.#known.get(tx)!.isSynchronous) return;
    await queryWithin(tx, this.#warnings)(`select 1 as done from ${this.#record} where key = $1 for key share skip locked`, [name]);
  }

  add(tx: PostgresClient, name: string, value: Uint8Array): Promise<boolean> {
    return this.#add(tx, this.#known.get(tx)!.begun, name, value);
  }

  async pin(tx: PostgresClient, name: string): Promise<Pinned> {
    const { begun } = this.#known.get(tx)!;
    // Of a client that does not tell, it would else be known only after the work.
    if (!isInTransaction(tx) && (await queryWithin(tx, this.#warnings)(`select ${BEGUN} as begun`))[0]?.['begun'] !== begun)
      throw anotherTransaction();
    return { add: (value) => this.#add(tx, begun, name, value) };
  }

  async #add(tx: PostgresClient, begun: string, name: string, value: Uint8Array): Promise<boolean> {
    const isStored = await this.#recordsIn(tx).addWithin(begun, name, value);
    if (isStored === undefined) throw anotherTransaction();
    return isStored;
  }

  /** Also for a new transaction: it looks while it claims. The server refuses to write where there is something that it must not show, and when it or the user may only read: before the work. */
  async latest(tx: PostgresClient, name: string): Promise<undefined> {
    const { isDoubtful, begun } = this.#known.get(tx)!;
    if (!isDoubtful) return;
    const query = queryWithin(tx, this.#warnings);
    await query(
      `insert into ${this.#record} (key, value, rev) select $1, '', 0 where ${BEGUN} = $2 on conflict do nothing`,
      [name, begun],
    );
    await query(`delete from ${this.#record} where key = $1 and ${BEGUN} = $2`, [name, begun]);
  }
}

/** Whoever had the connection before may have left it in a transaction that has failed, of which nothing can be kept. */
async function begin(query: Query): Promise<void> {
  try {
    await query('begin');
  } catch (error) {
    if (!isInFailedTransaction(error)) throw error;
    await query('rollback; begin');
  }
}

async function withPool<T>(env: EngineEnv, pool: PgPool, work: TransactionWork<PostgresClient, T>): Promise<T> {
  const client = await translatingErrors(() => pool.connect());
  const query = queryOf(client, 'client');
  const loan = new Loan();
  // The query that finds it broken does not say why; an event that nobody hears would end the process.
  let ending: unknown;
  const note = (error?: unknown): void => {
    ending ??= error;
  };
  client.on('error', note);
  const giveBack = (broken?: unknown): void => {
    client.off('error', note);
    client.release(broken);
  };
  let result: T;
  try {
    await begin(query);
    result = await work(lend(loan, client, ['query']), loan).finally(loan.end);
    expectCommitted(await translatingErrors(() => client.query('commit')));
  } catch (error) {
    // A connection that only reads, or cannot even roll back, is of no use to the next one. One that is only slow keeps its place: its session would wait on beside a new one.
    const rollBack = (): Promise<unknown> => query('rollback');
    const rolledBack = loan.hadCursor ? withTimeout(env, ROLLBACK_MS, 'rolling back', rollBack) : rollBack();
    await undoing(env, () => rolledBack.then(() => giveBack(isReadOnly(error) ? error : undefined), giveBack));
    if (ending !== undefined && isNotQueryable(error))
      error.message += `: ${reasonOf(ending)}`;
    throw error;
  }
  giveBack();
  return result;
}

/**
 * The transactions of `once()`, on the application's own pool.
 *
 * MySQL can end a transaction by itself, for example after a deadlock. It would then commit every later statement,
 * including those already queued on the connection. So transactions run with autocommit off, and a savepoint shows at
 * the end whether it is still the same transaction.
 */

import type { StoredRecord } from '../../ports/backend.ts';
import {
  anotherTransaction,
  type Claimed,
  type Pinned,
  type Transactions,
  type TransactionWork,
  undoing,
} from '../../ports/transactions.ts';
import type { Precondition } from '../../runtime/async/precondition.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { isTransient } from '../../runtime/errors/classify.ts';
import { asUnknown, EngineError } from '../../runtime/errors/engine-error.ts';
import { scoped, TransactionScope } from '../sql/transaction-scope.ts';
import { type MysqlCallbackClient, type MysqlClient, type MysqlPromiseClient, type Query, queryOf } from './client.ts';
import { IN_TRANSACTION, queryWithin } from './driver/in-transaction.ts';
import { outsideTransactions } from './driver/open-transactions.ts';
import { assign, SessionTimeouts, STALL_TIMEOUTS } from './driver/session-timeouts.ts';
import {
  abortedBy,
  faultOf,
  isConflict,
  isInTransaction,
  isLocked,
  isMissingSavepoint,
  isOutOfRange,
  isReadOnly,
  isSignalled,
  translatingErrors,
} from './errors.ts';
import type { MysqlExpiry } from './expiry.ts';
import { bytes, INSERT, NEXT_VERSION, sharedLock } from './expressions.ts';
import { recordIn } from './records.ts';
import { CLAIMS, type Tables } from './schema.ts';
import { refuseSeveralWriters } from './server-checks.ts';
import { type Settings, withSetting } from './server-settings.ts';

interface PoolConnection extends MysqlPromiseClient {
  readonly connection?: {
    readonly _paused?: boolean;
    readonly _closing?: boolean;
    readonly stream?: { destroy(error: Error): void };
  };
  release(): void;
  destroy(): void;
}
interface Pool extends MysqlPromiseClient {
  getConnection(): Promise<PoolConnection>;
}

/** Overrides the server's `completion_type`. */
const NO_CHAIN = 'and no chain no release';
const BEGUN = 'quorate_begun';
const OWN_PLACEHOLDER = 'where name = ? and rev = 0 and value = ?';

const STALL_MAX_S = 5;

function endedEarly(error: unknown): unknown {
  if (!isMissingSavepoint(error)) return error;
  const message =
    'the work ended its transaction, so its result was not stored: remove commit, rollback and statements that commit implicitly, and do not swallow errors';
  return new EngineError('invalid-argument', message, { outcome: 'unknown', cause: error });
}

/** Throws if `client` is a single connection. */
export function poolOf(client: MysqlClient): Pool {
  const pool = ((client as Partial<MysqlCallbackClient>).promise?.() ?? client) as Partial<Pool>;
  if (pool.getConnection !== undefined) return pool as Pool;
  const message =
    'a single connection supports only one transaction at a time: pass a pool to mysql(), or pass your transaction as tx';
  throw new EngineError('unsupported', message);
}

/** A statement, and the number of rows that it inserts if all of them are new. */
export interface Insert {
  readonly sql: string;
  readonly values: readonly unknown[];
  readonly count: number;
}

const COLLISION = new Error('a row exists');

const hasCollided = (error: unknown): boolean =>
  error === COLLISION || [isSignalled, isLocked, isConflict, isOutOfRange, isInTransaction].some((test) => test(error));

export interface TransactionOptions {
  readonly env: EngineEnv;
  readonly oneWriter: Precondition;
  readonly client: MysqlClient;
  readonly tables: Tables;
  readonly expiry: MysqlExpiry;
  /**
   * Set if the transactions run only Quorate's statements. The server then ends one whose process has paused or
   * vanished, instead of keeping its locks for eight hours.
   */
  readonly endsStalled?: boolean;
}

export class MysqlTransactions implements Transactions<MysqlClient> {
  readonly faultOf: typeof faultOf = faultOf;
  readonly #client: MysqlClient;
  readonly #env: EngineEnv;
  readonly #oneWriter: Precondition;
  readonly #expiry: MysqlExpiry;
  readonly #record: string;
  readonly #endsStalled: boolean;
  /** The value of each call's placeholder row. It tells the call from a retry that has got the same connection. */
  readonly #placeholders = new WeakMap<Claimed, unknown>();
  #calls = 0;
  readonly #claim: string;
  /** A locking read, because under `serializable` a plain one would wait for the holder of a claim. */
  readonly #anyClaim: string;

  constructor({ env, oneWriter, client, tables: { claim, record }, expiry, endsStalled }: TransactionOptions) {
    this.#endsStalled = endsStalled === true;
    this.#oneWriter = oneWriter;
    this.#expiry = expiry;
    this.#client = client;
    this.#env = env;
    this.#record = record;
    this.#claim = `select place from ${claim} where place = mod(crc32(?), ${CLAIMS}) for update skip locked`;
    this.#anyClaim = `select place from ${claim} limit 1 for update skip locked`;
  }

  /** A getter rather than a field, so that logging the backend does not print the client's password. */
  get client(): MysqlClient {
    return this.#client;
  }

  run<T>(work: TransactionWork<MysqlClient, T>): Promise<T> {
    return this.runOwn(async (query, connection) => {
      const scope = new TransactionScope();
      const tx = scoped(scope, connection, ['query', 'execute', 'prepare'], abortedBy);
      await query(`savepoint ${BEGUN}`);
      const result = await work(tx, scope).finally(scope.end);
      await query(`release savepoint ${BEGUN}`).catch((error: unknown) => {
        throw scope.abortReason ?? endedEarly(error);
      });
      return result;
    });
  }

  /**
   * A transaction without the checks that the application's code needs. `work` must send one statement at a time, and
   * stop at the first error.
   *
   * @param settings Further assignments, which apply to this transaction only.
   */
  async runOwn<T>(
    work: (query: Query, connection: MysqlPromiseClient) => Promise<T>,
    settings: readonly string[] = [],
  ): Promise<T> {
    const connection = await this.#connect();
    const query = queryOf(connection, 'client');
    const timeouts = SessionTimeouts.of(connection);
    let isEnded = false;
    let wasReadOnly = false;
    try {
      const lowering = this.#endsStalled ? await timeouts.lowering(query, STALL_TIMEOUTS, STALL_MAX_S) : [];
      await assign(outsideTransactions(this.client, query), ['autocommit = 0', ...lowering, ...settings]);
      const result = await work(query, connection);
      await query(`commit ${NO_CHAIN}`);
      isEnded = true;
      return result;
    } catch (error) {
      wasReadOnly = isReadOnly(error);
      throw error;
    } finally {
      const checkIn = async (): Promise<void> => {
        if (!isEnded) await query(`rollback ${NO_CHAIN}`);
        await assign(query, ['autocommit = 1', ...timeouts.restoring()]);
        // The pool does the same after its own statements, because a new connection may reach the new primary.
        if (wasReadOnly) connection.destroy();
        else connection.release();
      };
      await this.#waitFor(
        checkIn().catch(() => connection.destroy()),
        connection,
      );
    }
  }

  async #connect(): Promise<PoolConnection> {
    const pool = poolOf(this.client);
    return this.#oneWriter.before(() => translatingErrors(() => pool.getConnection()))();
  }

  /**
   * Inserts rows in one transaction at `read committed`, in which `insert … select` locks no gaps. Returns false if
   * nothing was stored, because an insert has met an existing row or a lock.
   *
   * MariaDB gets the transaction as one block, which needs no privilege or driver option, and does not wait for locks.
   * MySQL has neither feature, so there the caller should check for locks first.
   */
  async insertNew(inserts: readonly Insert[], { hasBlocks }: Settings): Promise<boolean> {
    try {
      if (hasBlocks) await this.#runBlock(inserts);
      else
        await this.runOwn(
          async (query) => {
            for (const { sql, values, count } of inserts)
              if ((await query(sql, values)).count !== count) throw COLLISION;
          },
          [`@@transaction_isolation = 'READ-COMMITTED'`],
        );
      return true;
    } catch (error) {
      if (hasCollided(error)) return false;
      throw error;
    }
  }

  async #runBlock(inserts: readonly Insert[]): Promise<void> {
    const body = inserts.map(
      ({ sql, count }) => `${withSetting(sql, 'innodb_lock_wait_timeout = 0')};
if row_count() <> ${count} then signal sqlstate '45000'; end if;`,
    );
    // The first statement fails if the application has left a transaction open, which the others would end.
    const block = `begin not atomic set transaction isolation level read committed;
begin declare exit handler for sqlexception begin rollback ${NO_CHAIN}; resignal; end;
start transaction; ${body.join('\n')} commit ${NO_CHAIN}; end; end`;
    const connection = await this.#connect();
    try {
      const values = inserts.flatMap((insert) => insert.values);
      const { serverStatus = 0 } = await queryOf(connection, 'client')(block, values);
      if (serverStatus & IN_TRANSACTION) throw new EngineError('unavailable', 'MySQL: a statement was interrupted');
      connection.release();
    } catch (error) {
      // An interruption bypasses the handler. It can leave the transaction open, or follow the commit.
      if (hasCollided(error)) connection.release();
      else connection.destroy();
      throw !hasCollided(error) && !isReadOnly(error) && isTransient(error) ? asUnknown(error as EngineError) : error;
    }
  }

  /**
   * Waits a few seconds for the connection to be returned. A slow one keeps its slot in the pool, because its session
   * would keep waiting on the server beside its replacement. One that is paused for an unread stream may never respond.
   */
  async #waitFor(checkedIn: Promise<void>, connection: PoolConnection): Promise<void> {
    if (await undoing(this.#env, () => checkedIn)) return;
    const { _paused, _closing, stream } = connection.connection ?? {};
    // The connection's own `destroy` closes only one direction. The server would keep sending, and queries would hang.
    if (_paused)
      stream?.destroy(new Error('the connection was closed because the failed work of once() left a stream unread'));
    else if (!_closing) void this.#waitFor(checkedIn, connection);
  }

  /** Two names that share a row only exclude each other briefly. */
  async claim(tx: MysqlClient, name: string): Promise<boolean> {
    const query = queryWithin(tx);
    // The pool may have no other connection for the check.
    if (!this.#oneWriter.isMet) await refuseSeveralWriters(queryOf(tx, 'tx'));
    this.#oneWriter.isMet = true;
    if ((await query(this.#claim, [bytes(name)])).count > 0) return true;
    if ((await query(this.#anyClaim)).count > 0) return false;
    throw new EngineError('not-prepared', 'the table quorate_claim is empty: call prepare() again');
  }

  /**
   * Avoids a plain read, which would establish the snapshot: work that waits for a row lock would then not see the
   * change that it waited for. A locking read that finds nothing blocks nearby inserts. So the holder of the claim
   * tries to insert a placeholder row instead. In the caller's own transaction, that row stays for `pin`.
   */
  async find(tx: MysqlClient, name: string, claimed: Claimed): Promise<StoredRecord | undefined> {
    const { isMine, isNew, checksExpiry } = claimed;
    const query = isNew ? queryOf(tx, 'tx') : queryWithin(tx);
    const [key, placeholder] = [bytes(name), bytes(String(++this.#calls))];
    this.#placeholders.set(claimed, placeholder);
    const read = `select value, rev from ${this.#record} where name = ? ${sharedLock(isMine)}`;
    const insert = `${INSERT} ignore into ${this.#record} (name, value, rev) values (?, ?, 0)`;
    if (!isMine || (await query(insert, [key, placeholder])).count === 0) {
      const stored = recordIn((await query(read, [key])).rows);
      const hasExpired = (): Promise<boolean> => this.#expiry.hasExpired(query, name, stored!.revision);
      if (stored !== undefined && !(checksExpiry && (await this.#expiry.ifAvailable(hasExpired, false)))) return stored;
      if (!isMine) return undefined;
      // The row is an expired result, or a placeholder that an earlier transaction has committed.
      await query(`update ${this.#record} set value = ?, rev = 0 where name = ?`, [placeholder, key]);
    }
    if (!isNew || (await query(`delete from ${this.#record} ${OWN_PLACEHOLDER}`, [key, placeholder])).count > 0)
      return undefined;
    // MariaDB can report no rows, and no error, for a statement that `kill query` has interrupted.
    throw new EngineError('unavailable', 'MySQL: a statement was interrupted', { outcome: 'not-applied' });
  }

  /** The placeholder from `find` disappears if its transaction is rolled back. */
  async pin(tx: MysqlClient, name: string, claimed: Claimed): Promise<Pinned> {
    const [query, key, placeholder] = [queryWithin(tx), bytes(name), this.#placeholders.get(claimed)];
    // This also runs outside a transaction, because the work may have committed the placeholder.
    const drop = (): Promise<unknown> =>
      queryOf(tx, 'tx')(`delete from ${this.#record} ${OWN_PLACEHOLDER}`, [key, placeholder]);
    const add = async (value: Uint8Array): Promise<boolean> => {
      const update = `update ${this.#record} set value = ?, rev = ${NEXT_VERSION('0')} ${OWN_PLACEHOLDER}`;
      if ((await query(update, [Buffer.from(value), key, placeholder])).count > 0) return true;
      if ((await query(`select 1 from ${this.#record} where name = ? and rev > 0`, [key])).count > 0) return false;
      throw anotherTransaction();
    };
    return { add, drop };
  }
}

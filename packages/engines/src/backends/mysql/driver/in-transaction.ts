/** Runs statements that must be part of the application's transaction. Outside one, their writes would be committed. */
import { settle } from '../../../runtime/async/settled.ts';
import { EngineError, invalid } from '../../../runtime/errors/engine-error.ts';
import { stateOf } from '../../../runtime/process/shared-state.ts';
import { has } from '../../sql/pool.ts';
import { endsWithTransaction } from '../../sql/transaction-scope.ts';
import { type MysqlClient, type Query, queryOf, type Result } from '../client.ts';
import { isMissingSavepoint, isOutOfRange } from '../errors.ts';
import { either } from '../expressions.ts';
import { ServerSettings, withLatestRows } from '../server-settings.ts';
import { guardedWrite, isWrite } from './guarded-write.ts';

export { ZERO_IF_WITHIN } from './guarded-write.ts';

// Flags of `serverStatus`.
export const IN_TRANSACTION = 1;
const AUTOCOMMIT = 2;

const LOCKING = /for update|lock in share mode/;

/** A connection of the callback API of `mysql2`. */
interface Connection {
  /** The flags of the server's last response. Versions before 3.25 do not have this field. */
  readonly serverStatus?: unknown;
}

const notInTransaction = (): EngineError =>
  invalid('tx must be a connection within a transaction: call getConnection() and then beginTransaction()');

function queryOn(tx: MysqlClient): Query {
  if (typeof tx === 'object' && tx !== null && has(tx, 'getConnection')) throw notInTransaction();
  return queryOf(tx, 'tx');
}

/**
 * Runs a write that contains `ZERO_IF_WITHIN`, so that the server itself rejects it outside a transaction. MySQL has no
 * variable for that state. There, the expression detects that releasing a savepoint has just failed.
 *
 * The three statements are queued together, so that no deadlock, rollback or savepoint from concurrent code on the same
 * connection comes between them.
 */
export async function writeWithin(tx: MysqlClient, sql: string, values: readonly unknown[]): Promise<Result> {
  return sendGuarded(queryOn(tx), sql, values);
}

async function sendGuarded(query: Query, sql: string, values: readonly unknown[]): Promise<Result> {
  const [set, released, written] = await Promise.all([
    settle(query(either('do 0', 'savepoint quorate_within'))),
    settle(query(either('do 0', 'release savepoint quorate_within'))),
    settle(query(sql, values)),
  ]);
  if (written.status === 'fulfilled') {
    if (!isOutside(written.value)) return written.value;
    // A proxy has sent each statement over a different connection.
    throw new EngineError('invalid-argument', notInTransaction().message, { outcome: 'applied' });
  }
  if (!isOutOfRange(written.reason)) throw written.reason;
  const failed = [set, released].find((result) => result.status === 'rejected');
  throw failed === undefined || isMissingSavepoint(failed.reason) ? notInTransaction() : failed.reason;
}

/**
 * Returns a query function that rejects outside a transaction. Concurrent code can end the transaction at any moment, so
 * the server checks each write, unless `tx` refuses late statements itself.
 *
 * Its writes and locking reads see the latest rows, even if the transaction has an older snapshot.
 */
export function queryWithin(tx: MysqlClient): Query {
  const query = queryOn(tx);
  const connection = ((tx as { connection?: unknown }).connection ?? tx) as Connection;
  const settings = stateOf(connection, ServerSettings);
  const isScoped = endsWithTransaction(tx);
  return async (sql, values = []) => {
    const isPlainRead = sql.startsWith('select') && !LOCKING.test(sql);
    const statement = isPlainRead ? sql : withLatestRows(sql, settings.known ?? (await settings.read(query)));
    if (!isScoped && isWrite(sql)) return sendGuarded(query, ...guardedWrite(statement, values));
    const seemsWithin = connection.serverStatus !== undefined && !isOutside(connection);
    if (!seemsWithin || !sql.startsWith('select')) await stateOf(connection, TransactionProbe).check(connection, query);
    const result = await query(statement, values);
    if (isOutside(connection)) throw notInTransaction();
    return result;
  };
}

/** The server has no id for a transaction, but counts how many the session has begun and ended. */
export function identifyTransaction(tx: MysqlClient): Promise<string> | undefined {
  const query = queryOn(tx);
  if (endsWithTransaction(tx)) return undefined;
  const counters = query("show session status where variable_name in ('Com_begin', 'Com_commit', 'Com_rollback')");
  return counters.then(({ rows }) => JSON.stringify(rows));
}

const isOutside = ({ serverStatus }: Connection): boolean =>
  typeof serverStatus === 'number' && (serverStatus & (IN_TRANSACTION | AUTOCOMMIT)) === AUTOCOMMIT;

/**
 * Asks the server for its transaction state. The cached flags can be stale: `begin` may still be in flight, and an
 * error that rolls the transaction back, such as a deadlock, carries no flags. Concurrent callers share one probe.
 */
class TransactionProbe {
  #pending: Promise<void> | undefined;

  /** Rejects unless a transaction is open. */
  check(connection: Connection, query: Query): Promise<void> {
    const probe = async (): Promise<void> => {
      const result = await query('do 1').finally(() => {
        this.#pending = undefined;
      });
      if (isOutside(result) || isOutside(connection)) throw notInTransaction();
    };
    this.#pending ??= probe();
    return this.#pending;
  }
}

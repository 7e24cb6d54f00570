/** Runs statements that must be part of the application's transaction. Outside one, their writes would be committed. */
import { settle } from '../../../runtime/async/settled.ts';
import { EngineError, invalid } from '../../../runtime/errors/engine-error.ts';
import { stateOf } from '../../../runtime/process/shared-state.ts';
import { has } from '../../sql/pool.ts';
import { isControl } from '../../sql/transaction-scope.ts';
import { type MysqlClient, type Query, queryOf } from '../client.ts';
import { isMissingSavepoint, isOutOfRange } from '../errors.ts';
import { either } from '../expressions.ts';
import { ServerSettings, withLatestRows } from '../server-settings.ts';

// Flags of `serverStatus`.
export const IN_TRANSACTION = 1;
const AUTOCOMMIT = 2;

const LOCKING = /for update|lock in share mode/;

type Command = { readonly sql?: unknown } | null;

/** A connection of the callback API of `mysql2`. */
interface Connection {
  /** The flags of the server's last response. Versions before 3.25 do not have this field. */
  readonly serverStatus?: unknown;
  /** The command in flight, and those queued behind it. */
  readonly _command?: Command;
  readonly _commands?: { toArray(): Command[] };
}

const notInTransaction = (): EngineError =>
  invalid('tx must be a connection within a transaction: call getConnection() and then beginTransaction()');

function queryOn(tx: MysqlClient): Query {
  if (typeof tx === 'object' && tx !== null && has(tx, 'getConnection')) throw notInTransaction();
  return queryOf(tx, 'tx');
}

/** An expression for `writeWithin`. Outside a transaction it overflows, which is an error in every `sql_mode`. */
export const ZERO_IF_WITHIN: string = `(~0 + (${either('@@autocommit > @@in_transaction', 'row_count() < 0')})) = 0`;

/**
 * Runs a write that contains `ZERO_IF_WITHIN`, so that the server itself rejects it outside a transaction. MySQL has no
 * variable for that state. There, the expression detects that releasing a savepoint has just failed.
 *
 * The three statements are queued together, so that no deadlock, rollback or savepoint from concurrent code on the same
 * connection comes between them.
 */
export async function writeWithin(tx: MysqlClient, sql: string, values: readonly unknown[]): Promise<void> {
  const query = queryOn(tx);
  const [set, released, written] = await Promise.all([
    settle(query(either('do 0', 'savepoint quorate_within'))),
    settle(query(either('do 0', 'release savepoint quorate_within'))),
    settle(query(sql, values)),
  ]);
  if (written.status === 'fulfilled') {
    if (!isOutside(written.value)) return;
    // A proxy has sent each statement over a different connection.
    throw new EngineError('invalid-argument', notInTransaction().message, { outcome: 'applied' });
  }
  if (!isOutOfRange(written.reason)) throw written.reason;
  const failed = [set, released].find((result) => result.status === 'rejected');
  throw failed === undefined || isMissingSavepoint(failed.reason) ? notInTransaction() : failed.reason;
}

/**
 * Returns a query function that first checks that a transaction is open. Concurrent code can still end it between the
 * check and the statement, so use `writeWithin` for a write that must never be committed on its own.
 *
 * Its writes and locking reads see the latest rows, even if the transaction has an older snapshot.
 */
export function queryWithin(tx: MysqlClient): Query {
  const query = queryOn(tx);
  const connection = ((tx as { connection?: unknown }).connection ?? tx) as Connection;
  const settings = stateOf(connection, ServerSettings);
  return async (sql, values) => {
    const isPlainRead = sql.startsWith('select') && !LOCKING.test(sql);
    const statement = isPlainRead ? sql : withLatestRows(sql, settings.known ?? (await settings.read(query)));
    const seemsWithin = connection.serverStatus !== undefined && !isOutside(connection);
    if (!seemsWithin || !sql.startsWith('select')) await stateOf(connection, TransactionProbe).check(connection, query);
    const result = await query(statement, values);
    if (isOutside(connection)) throw notInTransaction();
    return result;
  };
}

const isOutside = ({ serverStatus }: Connection): boolean =>
  typeof serverStatus === 'number' && (serverStatus & (IN_TRANSACTION | AUTOCOMMIT)) === AUTOCOMMIT;

const isEnding = ({ _command, _commands }: Connection): boolean =>
  [_command, ...(_commands?.toArray() ?? [])].some((command) => isControl(command?.sql));

/**
 * Asks the server for its transaction state. The cached flags can be stale: `begin` may still be in flight, and an
 * error
 * that rolls the transaction back, such as a deadlock, carries no flags. Concurrent writers share one probe.
 */
class TransactionProbe {
  #pending: Promise<void> | undefined;

  /** Rejects unless the next statement will run inside the transaction. */
  check(connection: Connection, query: Query): Promise<void> {
    const probe = async (): Promise<void> => {
      const result = await query('do 1').finally(() => {
        this.#pending = undefined;
      });
      // Concurrent code that has failed may have queued a `rollback` behind the probe.
      if (isOutside(result) || isOutside(connection) || isEnding(connection)) throw notInTransaction();
    };
    this.#pending ??= probe();
    return this.#pending;
  }
}

/** Statements that mean something only in a transaction of the application: outside, each would be one of its own, and what it writes would stay. */

import { settle } from '../../../runtime/async/settled.ts';
import { EngineError, invalid } from '../../../runtime/errors/engine-error.ts';
import { has } from '../../sql/pool.ts';
import { isControl } from '../../sql/transaction-scope.ts';
import { type MysqlClient, type Query, queryOf } from '../client.ts';
import { either } from '../expressions.ts';

export const IN_TRANSACTION = 1;
const AUTOCOMMIT = 2;
const NO_SUCH_SAVEPOINT = 1305;
const OUT_OF_RANGE = 1690;

type Command = { readonly sql?: unknown } | null;

/** Of mysql2. */
interface Connection {
  /** As the server said with its last answer. Versions before 3.25 do not keep that. */
  readonly serverStatus?: unknown;
  /** What is under way, and what waits behind it. */
  readonly _command?: Command;
  readonly _commands?: { toArray(): Command[] };
}

const outside = (): EngineError =>
  invalid('tx must be a connection within a transaction: call getConnection() and then beginTransaction()');

function queryOn(tx: MysqlClient): Query {
  if (typeof tx === 'object' && tx !== null && has(tx, 'getConnection')) throw outside();
  return queryOf(tx, 'tx');
}

const errnoOf = (error: unknown): unknown => Object(Object(error).cause).errno;
export const lacksSavepoint = (error: unknown): boolean => errnoOf(error) === NO_SUCH_SAVEPOINT;

/** For `writeWithin`. Outside a transaction it overflows, which is an error in every `sql_mode`. */
export const ZERO_IF_WITHIN: string = `(~0 + (${either('@@autocommit > @@in_transaction', 'row_count() < 0')})) = 0`;

/**
 * A write that has `ZERO_IF_WITHIN` among its values, and so is refused by the server itself outside a transaction. MySQL has no variable for that: there the
 * release of a savepoint fails just before. The three statements are handed over at once, so that no deadlock, rollback or savepoint of another branch comes between them.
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
    // A proxy has given each statement another connection.
    throw new EngineError('invalid-argument', outside().message, { outcome: 'applied' });
  }
  if (errnoOf(written.reason) !== OUT_OF_RANGE) throw written.reason;
  const failed = [set, released].find((end) => end.status === 'rejected');
  throw failed === undefined || lacksSavepoint(failed.reason) ? outside() : failed.reason;
}

/** Another branch may end the transaction between the question and a write: for what must never stay then, there is `writeWithin`. */
export function queryWithin(tx: MysqlClient): Query {
  const query = queryOn(tx);
  const connection = ((tx as { connection?: unknown }).connection ?? tx) as Connection;
  return async (sql, values) => {
    const seemsWithin = connection.serverStatus !== undefined && !isOutside(connection);
    if (!seemsWithin || !sql.startsWith('select')) await expectWithin(connection, query);
    const result = await query(sql, values);
    if (isOutside(connection)) throw outside();
    return result;
  };
}

const isOutside = ({ serverStatus }: Connection): boolean =>
  typeof serverStatus === 'number' && (serverStatus & (IN_TRANSACTION | AUTOCOMMIT)) === AUTOCOMMIT;

const isEnding = ({ _command, _commands }: Connection): boolean =>
  [_command, ...(_commands?.toArray() ?? [])].some((each) => isControl(each?.sql));

/** One for all who write at once. */
const probes = new WeakMap<Connection, Promise<void>>();

/**
 * Rejects unless the next statement is within the transaction. `begin` may be on its way, and an error that has undone it, as a deadlock, does not say so: hence the question.
 * Behind that may stand the `rollback` for another branch that has failed meanwhile.
 */
function expectWithin(connection: Connection, query: Query): Promise<void> {
  const probe = async (): Promise<void> => {
    const answer = await query('do 1').finally(() => probes.delete(connection));
    if (isOutside(answer) || isOutside(connection) || isEnding(connection)) throw outside();
  };
  if (!probes.has(connection)) probes.set(connection, probe());
  return probes.get(connection)!;
}

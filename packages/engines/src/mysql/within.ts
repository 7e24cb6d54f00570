/** Statements that mean something only in a transaction of the application: outside, each would be one of its own, and what it writes would stay. */
import { type EngineError, invalid } from '../engine-error.ts';
import { isControl } from '../lent.ts';
import { type MysqlClient, type Query, queryOf } from './client.ts';

const IN_TRANSACTION = 1;
const AUTOCOMMIT = 2;

type Command = { readonly sql?: unknown } | null;

/** Of mysql2. */
interface Connection {
  /** As the server said with its last answer. Versions before 3.25 do not keep that. */
  readonly serverStatus?: unknown;
  /** What is under way, and what waits behind it. */
  readonly _command?: Command;
  readonly _commands?: { toArray(): Command[] };
}

export const outside = (): EngineError =>
  invalid('tx must be a connection within a transaction: what getConnection() gives, after beginTransaction()');

/** In the order of the calls, for who asks `isOutside` of the answers himself. */
export function queryOn(tx: MysqlClient): Query {
  if (typeof tx === 'object' && tx !== null && 'getConnection' in tx) throw outside();
  return queryOf(tx, 'tx');
}

/** Another branch may end the transaction between the question and a write: what must never stay is written in two steps, as a message and the answer of `once` are. */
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

export const isOutside = ({ serverStatus }: { readonly serverStatus?: unknown }): boolean =>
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

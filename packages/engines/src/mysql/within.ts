/** Statements that mean something only in a transaction of the application: outside, each would be one of its own, and what it writes would stay. */
import { type EngineError, invalid } from '../engine-error.ts';
import { type MysqlClient, type Query, queryOf } from './client.ts';

const IN_TRANSACTION = 1;
const AUTOCOMMIT = 2;

/** Of mysql2. */
interface Connection {
  /** As the server said with its last answer. Older versions do not keep that. */
  readonly serverStatus?: unknown;
  /** What is under way. */
  readonly _command?: unknown;
}

const outside = (): EngineError =>
  invalid('tx must be a connection within a transaction: what getConnection() gives, after beginTransaction()');

export function queryWithin(tx: MysqlClient): Query {
  if (typeof tx === 'object' && tx !== null && 'getConnection' in tx) throw outside();
  const query = queryOf(tx, 'tx');
  const connection = ((tx as { connection?: unknown }).connection ?? tx) as Connection;
  return async (sql, values) => {
    if (isOutside(connection) || !sql.startsWith('select')) await whenKnown(connection, query);
    if (isOutside(connection)) throw outside();
    const result = await query(sql, values);
    if (isOutside(connection)) throw outside();
    return result;
  };
}

const isOutside = ({ serverStatus }: Connection): boolean =>
  typeof serverStatus === 'number' && (serverStatus & (IN_TRANSACTION | AUTOCOMMIT)) === AUTOCOMMIT;

/** One for all who wait: each would else be in the way of the others, for ever. */
const probes = new WeakMap<Connection, Promise<void>>();

/**
 * Resolves when the status is that which the next statement meets. `begin` may be on its way, or the `rollback` of another branch that has failed; and an error that has undone the
 * transaction, as a deadlock, does not say so.
 */
function whenKnown(connection: Connection, query: Query): Promise<void> {
  const probe = async (): Promise<void> => {
    try {
      do await query('select 1');
      while (connection._command && connection.serverStatus !== undefined && !isOutside(connection));
    } finally {
      probes.delete(connection);
    }
  };
  if (!probes.has(connection)) probes.set(connection, probe());
  return probes.get(connection)!;
}

/** Wraps the application's client in one query function. It is recognised by its shape: `mysql2` is never imported. */
import { EngineError, invalid, shown } from '../../runtime/errors/engine-error.ts';
import { ORM_ADVICE, rejectingQueryFor } from '../sql/foreign-clients.ts';
import { has } from '../sql/pool.ts';
import type { Route } from '../sql/reserved-connection.ts';
import { isConflict, isServerError, LARGE_BYTES, sizeOf, translatingErrors } from './errors.ts';

/** A pool or connection of `mysql2/promise`. */
export interface MysqlPromiseClient {
  // biome-ignore lint/suspicious/noExplicitAny: the types of mysql2 use any here
  query(sql: string, values?: any): Promise<[any, any]>;
}

/** A pool or connection of the callback API of `mysql2`. */
export interface MysqlCallbackClient {
  promise(): MysqlPromiseClient;
}

/** A pool of `mysql2/promise`. `Own` is the type of its connections. */
export interface MysqlPool<Own> extends MysqlPromiseClient {
  getConnection(): Promise<Own>;
}

/** Any supported `mysql2` pool or connection. */
export type MysqlClient = MysqlPromiseClient | MysqlCallbackClient;

export type Row = Readonly<Record<string, unknown>>;

export interface Result {
  readonly rows: readonly Row[];
  /** The number of rows returned, or matched by a write. */
  readonly count: number;
  /** The value of `last_insert_id()` that the statement has set, or 0. */
  readonly id: bigint;
  /** The server's status flags. Only statements without a result set report them. */
  readonly serverStatus?: number | undefined;
}

export type Query = (sql: string, values?: readonly unknown[]) => Promise<Result>;

type Send = (sql: string, values?: readonly unknown[]) => Promise<[unknown, unknown]>;

const CONFLICT_ATTEMPTS_MAX = 10;

const standardCast = (_field: unknown, standard: () => unknown): unknown => standard();

/** Only a function overrides one that the application has configured, but the driver then parses rows more slowly. */
function typeCastFor(client: MysqlPromiseClient): typeof standardCast | true {
  const { pool, connection } = Object(client);
  const config = connection?.config ?? pool?.config?.connectionConfig;
  return config?.typeCast === true ? true : standardCast;
}

/** Returns the pool or connection inside `app.mysql` of `@fastify/mysql`, and any other client unchanged. */
export function unwrapped(client: MysqlClient): MysqlClient {
  const { pool, connection, on } = Object(client);
  return on === undefined && Object.hasOwn(Object(client), 'escapeId') ? (pool ?? connection ?? client) : client;
}

/** Returns the promise API of `client`. Throws if it is not from `mysql2`. `what` names the argument in the error. */
export function promiseClientOf(client: MysqlClient, what: string): MysqlPromiseClient {
  const { promise } = (client ?? {}) as Partial<MysqlCallbackClient>;
  const promised = typeof promise === 'function' ? (client as MysqlCallbackClient).promise() : client;
  if (typeof (promised as MysqlPromiseClient | undefined)?.query !== 'function')
    throw invalid(
      `${what} must be a ${what === 'tx' ? 'connection' : 'pool'} of mysql2 or mysql2/promise, not ${shown(client)}`,
    );
  // These clients have a `query` method too, which would fail in confusing ways.
  if ('escapeIdentifier' in client || 'totalCount' in client)
    throw invalid(`${what} is a PostgreSQL client: pass it to postgres() from quorate/engines/postgres`);
  if ('importFile' in client)
    throw invalid(`${what} comes from the mariadb package: use mysql2, which also works with MariaDB`);
  if (promised === client && ('_allConnections' in client || '_protocol' in client))
    throw invalid(`${what} comes from the mysql package, which supports only callbacks: use mysql2`);
  if (promised === client && '_cluster' in client)
    throw invalid(`${what} is a pool cluster that supports only callbacks: use the one from mysql2/promise`);
  return promised as MysqlPromiseClient;
}

/** @param route Chooses a connection of the pool for each statement. By default, the pool does. */
export function queryOf(client: MysqlClient, what: string, route?: Route<MysqlClient>): Query {
  const promised = promiseClientOf(client, what);
  const rejecting = rejectingQueryFor(client, what, 'mysql2');
  if (rejecting !== undefined) return rejecting;
  const typeCast = typeCastFor(promised);
  const send: Send = (sql, values) => {
    // These override whatever row format the application has configured.
    const options = { sql, values, rowsAsArray: false, nestTables: false, typeCast };
    const sendOn = (chosen: MysqlClient): Promise<[unknown, unknown]> =>
      ((chosen === client ? promised : chosen) as MysqlPromiseClient).query(options as never);
    return route?.(sendOn) ?? sendOn(client);
  };
  // On a pool, each statement is a transaction and can be retried. A connection may have lost a longer transaction.
  const sendOnPool: Send = (sql, values) =>
    repeatOnConflict(() => send(sql, values)).catch((error) => explainOversize(error, values ?? [], send));
  const sendChecked = has(promised, 'getConnection') ? sendOnPool : send;
  return async (sql, values) => {
    const response = await translatingErrors(() => sendChecked(sql, values), values);
    if (!Array.isArray(response) || (sql.startsWith('select') && !isResult(response[0])))
      throw new EngineError(
        'invalid-argument',
        `${what} must come from mysql2, whose query() returns [rows, fields]${ORM_ADVICE}`,
        { outcome: 'unknown' },
      );
    const [result] = response;
    if (Array.isArray(result)) return { rows: result as Row[], count: result.length, id: 0n };
    const { affectedRows = 0, insertId = 0 } = result as { affectedRows?: number; insertId?: number | string };
    return { rows: [], count: affectedRows, id: BigInt(insertId), serverStatus: Object(result).serverStatus };
  };
}

/** Other clients return an array of rows, whose first element is a row. */
const isResult = (first: unknown): boolean => Array.isArray(first) || 'affectedRows' in Object(first);

/** Checks the nonzero value that a write passed to `last_insert_id(…)`. The server reports 0 if a trigger has run. */
export function returnedId(id: bigint, table: string): bigint {
  if (id !== 0n) return id;
  const message = `MySQL did not report the value written to ${table}, probably because of a trigger: drop the triggers on that table`;
  throw new EngineError('refused', message, { outcome: 'unknown' });
}

/** Immediately repeats a whole transaction, or a statement that is one, if a conflict has rolled it back. */
export async function repeatOnConflict<T>(
  run: () => Promise<T>,
  attemptsMax: number = CONFLICT_ATTEMPTS_MAX,
): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await run();
    } catch (error) {
      if (!isConflict(error) || attempt === attemptsMax) throw error;
    }
  }
}

/**
 * The server closes the connection if a statement is too large, often before the client has read the reason. This reads
 * the limit on another connection, to tell that case from an outage.
 */
async function explainOversize(error: unknown, values: readonly unknown[], send: Send): Promise<never> {
  const size = sizeOf(values);
  if (size < LARGE_BYTES || isServerError(error)) throw error;
  const [rows] = await send('select @@max_allowed_packet as most').catch(() => []);
  const limit = Number(Object(rows)[0]?.most);
  if (!(2 * size > limit)) throw error;
  throw new EngineError('refused', `MySQL: ${2 * size} bytes are too large for a max_allowed_packet of ${limit}`, {
    reason: 'too-large',
  });
}

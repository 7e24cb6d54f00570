/** The application's own client as one function. Recognised by its shape: nothing of `mysql2` is imported. */

import { EngineError, type EngineErrorReason, invalid, messageOf, shown } from '../../runtime/errors/engine-error.ts';
import { certificateFault } from '../net/certificates.ts';
import { OF_AN_ORM, refusalOf } from '../sql/foreign-clients.ts';
import { missingTable } from '../sql/migrations.ts';
import { has } from '../sql/pool.ts';
import { reasonInServerText } from '../support/server-refusals.ts';

/** A pool or connection of `mysql2/promise`. */
export interface MysqlPromiseClient {
  // biome-ignore lint/suspicious/noExplicitAny: so do the types of mysql2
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
  /** How many rows a change found. */
  readonly count: number;
  readonly id: bigint;
  /** Of an answer without rows. */
  readonly serverStatus?: number | undefined;
}
export type Query = (sql: string, values?: readonly unknown[]) => Promise<Result>;

/**
 * What the server has undone because of another transaction: of two that wait for each other, of two on different members of a group, and in MariaDB where a row has
 * changed since it was read.
 */
const UNDONE = new Set<unknown>([1213, 3101, 1020]);
const ATTEMPTS_MAX = 10;

/** Whatever the application has chosen for its own statements. */
const ROWS = { rowsAsArray: false, nestTables: false, typeCast: (_field: unknown, usual: () => unknown) => usual() };

/** What is within `app.mysql` of `@fastify/mysql`, a plain object; any other client as it is. */
export function unwrapped(client: MysqlClient): MysqlClient {
  const { pool, connection, on } = Object(client);
  return on === undefined && Object.hasOwn(Object(client), 'escapeId') ? (pool ?? connection ?? client) : client;
}

export function queryOf(client: MysqlClient, what: string): Query {
  const { promise } = (client ?? {}) as Partial<MysqlCallbackClient>;
  const asking = typeof promise === 'function' ? (client as MysqlCallbackClient).promise() : client;
  if (typeof (asking as MysqlPromiseClient | undefined)?.query !== 'function')
    throw invalid(
      `${what} must be a ${what === 'tx' ? 'connection' : 'pool'} of mysql2 or mysql2/promise, not ${shown(client)}`,
    );
  // It has a `query` too, and would answer each statement with a syntax error.
  if ('escapeIdentifier' in client || 'totalCount' in client)
    throw invalid(`${what} is a PostgreSQL client: pass it to postgres() from quorate/engines/postgres`);
  // It has a `query` too, which answers in another shape.
  if ('importFile' in client)
    throw invalid(`${what} comes from the mariadb package: use mysql2, which also works with MariaDB`);
  if (asking === client && ('_allConnections' in client || '_protocol' in client))
    throw invalid(`${what} comes from the mysql package, which supports only callbacks: use mysql2`);
  if (asking === client && '_cluster' in client)
    throw invalid(`${what} is a pool cluster that supports only callbacks: use the one from mysql2/promise`);
  const refusal = refusalOf(client, what, 'mysql2');
  if (refusal !== undefined) return refusal;
  const ask = (sql: string, values?: readonly unknown[]): Promise<[unknown, unknown]> =>
    (asking as MysqlPromiseClient).query({ sql, values, ...ROWS } as unknown as string);
  // On a pool each statement is a transaction of its own, and can be repeated; a connection may have lost a whole one.
  const isPool = has(asking as object, 'getConnection');
  return async (sql, values) => {
    const onPool = () => untilDone(() => ask(sql, values)).catch((error) => blameSize(error, values ?? [], ask));
    const answer = await asked(isPool ? onPool : () => ask(sql, values), values);
    if (!Array.isArray(answer) || (sql.startsWith('select') && !isResult(answer[0])))
      throw new EngineError(
        'invalid-argument',
        `${what} must come from mysql2, whose query() returns [rows, fields]${OF_AN_ORM}`,
        { outcome: 'unknown' },
      );
    const [result] = answer;
    if (Array.isArray(result)) return { rows: result as Row[], count: result.length, id: 0n };
    const { affectedRows = 0, insertId = 0 } = result as { affectedRows?: number; insertId?: number | string };
    return { rows: [], count: affectedRows, id: BigInt(insertId), serverStatus: Object(result).serverStatus };
  };
}

/** Other clients give a row in its place. */
const isResult = (first: unknown): boolean => Array.isArray(first) || 'affectedRows' in Object(first);

/** What a change gave to `last_insert_id(…)`, which was not 0: but so the server says after a trigger. */
export function broughtBack(id: bigint, table: string): bigint {
  if (id !== 0n) return id;
  const message = `MySQL did not report the value written to ${table}, probably because of a trigger: drop the triggers on that table`;
  throw new EngineError('refused', message, { outcome: 'unknown' });
}

/** For a whole transaction, or a statement that is one. */
export async function untilDone<T>(ask: () => Promise<T>, attemptsMax: number = ATTEMPTS_MAX): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await ask();
    } catch (error) {
      const told = error instanceof EngineError ? error.cause : error;
      if (!UNDONE.has((told as { errno?: unknown } | undefined)?.errno) || attempt === attemptsMax) throw error;
    }
  }
}

export function undoneBy(error: unknown): EngineError | undefined {
  if (!UNDONE.has((error as { errno?: unknown } | undefined)?.errno)) return undefined;
  const message = `MySQL rolled back the whole transaction, so start it again: ${messageOf(error)}`;
  return new EngineError('unavailable', message, { outcome: 'not-applied', cause: error });
}

export async function asked<T>(call: () => Promise<T>, values: readonly unknown[] = []): Promise<T> {
  try {
    return await call();
  } catch (error) {
    throw error instanceof EngineError ? error : translated(error, values);
  }
}

/**
 * Too many connections, out of memory or disk, locked for too long, a statement that took too long or was interrupted, and a connection that the
 * server has ended while it was idle.
 */
const PASSING = new Set<unknown>([
  ...UNDONE,
  ...[1021, 1037, 1040, 1041, 1114, 1135, 1203, 1205, 1206, 1226, 1637],
  ...[1317, 1874, 1969, 3024, 3032, 4031, 4081],
  // A table was rebuilt meanwhile, as by `optimize table`.
  ...[159, 1412],
  // A member that has lost its cluster or is about to join it, in Galera and in group replication.
  ...[1047, 3796, 3797, 3798, 3799],
  // A group gets another primary.
  ...[3781, 3782, 3783, 4094],
  // Of MySQL Router, ProxySQL and RDS Proxy: no server can be reached, or none is free.
  ...[2002, 2003, 9001, 9002, 9501],
]);
/** The server, as after a failover; or its tables, or the database. */
const ONLY_READS = new Set<unknown>([1036, 1290, 1792, 1836, 3989]);
const READ_ONLY =
  'unless the transaction is read-only, the primary may have moved and the client must reconnect: close its connections to this server, or create a new pool';
/** A network that fails, as the server sees it; a commit that was cut off; a shutdown or a `kill`, which may come after one; and a server that went away from a proxy in the middle of a statement. */
const CUT_OFF = new Set<unknown>([
  ...[1043, 1053, 1152, 1154, 1156, 1158, 1159, 1160, 1161, 1180, 1927, 2006, 2013],
  // A file cannot be made or written, as in a full `tmpdir`: at a commit, too.
  ...[1, 3, 14, 20, 23, 1004, 1026, 3675, 3884],
  // A primary has left its group, which may commit what it had sent.
  3100,
]);
/** Where there is hardly room for it, the server calls it corrupt, under several numbers. */
const TEMPORARY_FILE = /[/\\]#sql[-_\da-f]/;
/** To a database, to do something there, to a table or to a column of it. */
const DENIED = new Set([1044, 1142, 1143, 1227]);
const SYNTAX = 1064;
const UNKNOWN = 1105;
/** What MySQL may say with that number of an `update` of several tables that was killed, as when the server stops. */
const INTERRUPTED = /multi-table update/;

/** Whether an error, of the client or made of one here, says that its connection is to a server that only reads. */
export function saysReadOnly(error: unknown): boolean {
  const told = error instanceof EngineError ? error.cause : error;
  return ONLY_READS.has((told as { errno?: unknown } | undefined)?.errno);
}

/** Half of the least `max_allowed_packet` that is usual: bytes are sent as digits. */
const LARGE_BYTES = 512 * 1024;

const sizeOf = (values: readonly unknown[]): number =>
  values.flat().reduce<number>((sum, value) => sum + (Buffer.isBuffer(value) ? value.length : 0), 0);

/** The server hangs up on a statement that is too large, often before its reason is read: then another connection says what it takes. */
async function blameSize(
  error: unknown,
  values: readonly unknown[],
  ask: (sql: string) => Promise<[unknown, unknown]>,
): Promise<never> {
  const size = sizeOf(values);
  if (size < LARGE_BYTES || typeof Object(error).sqlState === 'string') throw error;
  const [rows] = await ask('select @@max_allowed_packet as most').catch(() => []);
  const most = Number(Object(rows)[0]?.most);
  if (!(2 * size > most)) throw error;
  throw new EngineError('refused', `MySQL: ${2 * size} bytes are too large for a max_allowed_packet of ${most}`, {
    reason: 'too-large',
  });
}

/** Where that cannot be asked. */
function adviceOnSize(values: readonly unknown[]): string {
  const size = sizeOf(values);
  return size < LARGE_BYTES ? '' : `: if this recurs, check that max_allowed_packet is above ${2 * size}`;
}

/** Not 1820, an expired password: a connection that reports it stays in the pool and keeps reporting it. */
const LOGIN_REJECTED: ReadonlySet<unknown> = new Set([
  1044, 1045, 1129, 1130, 1184, 1698, 1862, 3118, 3955, 4150, 4151,
]);
const PASSWORD_EXPIRED = 1820;
const PACKET_TOO_LARGE = 1153;

/** Classifies a driver error that is not known to be transient. */
function reasonOfRefusal(errno: unknown, sqlState: unknown, text: string): EngineErrorReason | undefined {
  if (LOGIN_REJECTED.has(errno) || /public key/i.test(text)) return 'login-rejected';
  if (DENIED.has(errno as number) || errno === PASSWORD_EXPIRED) return 'permission-denied';
  if (errno === PACKET_TOO_LARGE) return 'too-large';
  // The catch-all SQLSTATE, the empty one of errors before the handshake, and those of connection errors.
  return /^(?:HY000||08...)$/.test(String(sqlState)) ? 'possibly-transient' : reasonInServerText(text);
}

export function translated(error: unknown, values: readonly unknown[]): EngineError {
  const { errno, sqlState, code } = (error ?? {}) as Readonly<Record<string, unknown>>;
  const message = messageOf(error);
  // The statement with its values, which whoever logs the error would print.
  Reflect.deleteProperty(Object(error), 'sql');
  const details = { cause: error };
  const refusal = { ...details, reason: reasonOfRefusal(errno, sqlState, message) };
  const fault = certificateFault('MySQL', 'the server', error, 'ssl');
  if (fault !== undefined) return fault;
  if (code === 'PUBLIC_KEY_RETRIEVAL_NOT_ALLOWED') return new EngineError('refused', `MySQL: ${message}`, refusal);
  // A full pool with `queueLimit`, or with `waitForConnections: false`.
  if (message === 'Queue limit reached.' || message === 'No connections available.')
    return new EngineError('unavailable', `MySQL: ${message}`, { ...details, reason: 'overloaded' });
  // What is no answer of the server is a connection that broke, or was never made.
  if (typeof sqlState !== 'string')
    return new EngineError('unavailable', `MySQL: ${message}${adviceOnSize(values)}`, details);
  if (errno === 1049)
    return new EngineError(
      'not-prepared',
      `${message}: create the database named in the connection settings, or call prepare() if it is set with { database }`,
      details,
    );
  if (errno === 1146) return missingTable(message, 'if connections switch databases, set { database }', error);
  if (errno === 1176)
    return new EngineError('refused', `MySQL: ${message}: add the index as defined in shared.migration`, refusal);
  if (errno === 1046)
    return new EngineError(
      'refused',
      `MySQL: ${message} (1046): name a database in the connection settings, or set { database }`,
      details,
    );
  if (ONLY_READS.has(errno))
    return new EngineError('unavailable', `MySQL: ${message}: ${READ_ONLY}`, { ...details, outcome: 'not-applied' });
  if (PASSING.has(errno) || (errno === UNKNOWN && INTERRUPTED.test(message)))
    return new EngineError('unavailable', `MySQL: ${message}`, { ...details, outcome: 'not-applied' });
  if (CUT_OFF.has(errno) || TEMPORARY_FILE.test(message))
    return new EngineError('unavailable', `MySQL: ${message}`, details);
  const advice = DENIED.has(errno as number)
    ? ': run the SQL in shared.migration as a privileged user, and grant this user select, insert, update and delete on the tables quorate_*'
    : errno === SYNTAX
      ? ': if the pool has a queryFormat, it must leave ? placeholders to mysql2'
      : '';
  return new EngineError('refused', `MySQL: ${message} (${errno})${advice}`, refusal);
}

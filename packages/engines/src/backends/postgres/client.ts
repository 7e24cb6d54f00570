/** The application's own client, whichever it is, as one function. Recognised by its shape: nothing of `pg` or `postgres` is imported. */
import { createHash } from 'node:crypto';
import { EngineError, type EngineErrorReason, invalid, messageOf, shown } from '../../runtime/errors/engine-error.ts';
import { certificateFault } from '../net/certificates.ts';
import { OF_AN_ORM, refusalOf } from '../sql/foreign-clients.ts';
import { missingTable } from '../sql/migrations.ts';
import { has } from '../sql/pool.ts';
import { reasonInServerText } from '../support/server-refusals.ts';
import { watchCancels } from './driver/cancelled-waits.ts';
import { warnOfVersion3 } from './driver/unsafe-clients.ts';

/** A `pg.Pool`, a `pg.Client`, or a client from `pool.connect()`. */
export interface PgClient {
  // biome-ignore lint/suspicious/noExplicitAny: so do the types of pg
  query(text: string, params?: unknown[]): Promise<{ rows: any[]; rowCount: number | null }>;
}

/** A postgres.js client, or a transaction from its `begin()`. */
export interface PostgresJsClient {
  // biome-ignore lint/suspicious/noExplicitAny: so do the types of postgres.js
  unsafe(text: string, params?: any[]): PromiseLike<readonly any[] & { count: number }>;
}

/** A `pg.Pool`. `Own` is the type of its connections. */
export interface PgPool<Own> extends PgClient {
  connect(): Promise<Own>;
  // biome-ignore lint/suspicious/noExplicitAny: a type is found in overloads only when there are as many
  connect(callback: (...results: any[]) => void): void;
}

/** A postgres.js client. `Own` is the type of its transactions. */
export interface PostgresJsPool<Own> extends PostgresJsClient {
  begin<T>(work: (sql: Own) => T | Promise<T>): Promise<unknown>;
  begin<T>(options: string, work: (sql: Own) => T | Promise<T>): Promise<unknown>;
}

/** Any supported PostgreSQL pool, connection or transaction. */
export type PostgresClient = PgClient | PostgresJsClient;

export type Row = Readonly<Record<string, unknown>>;
export type Query = (text: string, params?: unknown[]) => Promise<readonly Row[]>;

/** `prepares`: each connection keeps the plans of statements with parameters. Otherwise none has a name: poolers give each one to another connection. */
export function queryOf(client: PostgresClient, what: string, prepares: boolean = false): Query {
  const { unsafe, query } = (client ?? {}) as Partial<PostgresJsClient & PgClient>;
  // It has a `query` too, and would answer each statement with a syntax error.
  if (typeof query === 'function' && 'escapeId' in client)
    throw invalid(`${what} is a MySQL client: pass it to mysql() from quorate/engines/mysql`);
  if (typeof query === 'function' && 'oneFirst' in client && 'maybeOneFirst' in client)
    throw invalid(`${what} comes from Slonik, which does not accept SQL strings: use pg or postgres.js`);
  // Neon's: its `unsafe` sends nothing.
  if (typeof client === 'function' && typeof query === 'function' && 'transaction' in client && !('begin' in client))
    throw invalid(
      `${what} sends queries over HTTP, which cannot keep a transaction open: use the Pool of the same package`,
    );
  if (typeof unsafe === 'function') {
    const options = prepares ? [{ prepare: true }] : [];
    const ask: Query = async (text, params) => {
      const expectKept = watchCancels(client);
      const rows = await (client as PreparingClient).unsafe(text, params, ...options);
      expectKept?.();
      return namedAsAsked(rows);
    };
    return asking(client, ask);
  }
  if (typeof query === 'function') {
    const pg = client as PreparingClient;
    const ask: Query = async (text, params) => {
      if (isUnconnected(pg)) throw unconnected();
      const isNamed = prepares && params !== undefined;
      return rowsOf(await (isNamed ? pg.query({ name: nameOf(text), text, values: params }) : pg.query(text, params)));
    };
    return refusalOf(client, what, 'pg or postgres.js') ?? asking(client, ask);
  }
  const wanted =
    what === 'tx'
      ? 'a pg client after begin, or the transaction from sql.begin() of postgres.js'
      : 'a pg.Pool, a pg.Client or a postgres.js client';
  throw invalid(`${what} must be ${wanted}, not ${shown(client)}${OF_AN_ORM}`);
}

/** A `pg.Client` keeps what it is asked until somebody connects it: that may be never. Only its own fields tell. One that a pool has given is that one's affair. */
export const isUnconnected = (client: object): boolean => {
  const { _connecting, _connected } = client as { _connecting?: unknown; _connected?: unknown };
  return _connecting === false && _connected === false && !('release' in client);
};

const unconnected = (): EngineError =>
  new EngineError('refused', 'PostgreSQL: the client is not connected: call connect() on it first', {
    outcome: 'not-applied',
  });

/** The pool within `app.pg` of `@fastify/postgres`; any other client as it is. */
export function unwrapped(client: PostgresClient): PostgresClient {
  const { pool, transact } = Object(client);
  return typeof transact === 'function' && has(Object(pool), 'totalCount') ? pool : client;
}

/** Pools, and postgres.js itself, take another connection for each statement, which is a transaction of its own there. */
export const isShared = (client: PostgresClient): boolean =>
  has(client, 'unsafe') ? !(has(client, 'savepoint') || has(client, 'release')) : has(unwrapped(client), 'totalCount');

/** Pgpool-II would send reads to a standby, which may be behind. */
const atPrimary = (text: string): string => (/^(?:select|with)/.test(text) ? `/*NO LOAD BALANCE*/ ${text}` : text);

const asking = (client: PostgresClient, ask: Query): Query =>
  isShared(client)
    ? (text, params) => asked(() => untilDone(() => ask(atPrimary(text), params)))
    : (text, params) => asked(() => ask(atPrimary(text), params));

/** Somebody else has changed the same row, which `repeatable read` and `serializable` do not forgive; or both waited for each other; or the connection has discarded its plans, or was left in a transaction that has failed, and the pool has dropped it. */
const UNDONE = new Set<unknown>(['40001', '40P01', '26000', '25P02']);
/** Of those who meet at a row one wins each time: among eight, one in a hundred loses ten times. */
const ATTEMPTS_MAX = 100;

async function untilDone<T>(ask: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await ask();
    } catch (error) {
      // `on conflict` may miss the copy of an index that is rebuilt concurrently, which may have got its name by now.
      const isOfCopy = codeOf(error) === '23505' && /_cc(?:new|old)|quorate_(?!outbox)\w+_pkey/.test(messageOf(error));
      if (!isOfCopy && !UNDONE.has(codeOf(error) as string)) throw error;
      if (attempt === ATTEMPTS_MAX)
        throw new EngineError('unavailable', `PostgreSQL: ${messageOf(error)}`, {
          cause: error,
          outcome: 'not-applied',
          reason: codeOf(error) === '40001' ? 'serialization-failure' : undefined,
        });
    }
  }
}

/** What both packages take besides. */
interface PreparingClient {
  unsafe(text: string, params?: unknown[], options?: { readonly prepare: boolean }): PromiseLike<readonly Row[]>;
  query(text: string | { name: string; text: string; values: unknown[] }, params?: unknown[]): Promise<unknown>;
}

/** By text: there are some dozens. */
const names = new Map<string, string>();

function nameOf(text: string): string {
  let name = names.get(text);
  if (name === undefined) {
    name = `quorate_${createHash('sha256').update(text).digest('hex').slice(0, 32)}`;
    names.set(text, name);
  }
  return name;
}

const outside = (): EngineError =>
  invalid('tx must be a client within a transaction: a pg client after begin, or the transaction from sql.begin()');

/** Whether a transaction was open before this. Only as a simple query, which is one message. */
export const IS_WITHIN = 'select now() <> statement_timestamp() as within';

/** For what means something only in a transaction: outside, each statement would be one of its own. */
export function queryWithin(tx: PostgresClient): Query {
  const query = queryOf(tx, 'tx');
  if (isShared(tx)) throw outside();
  warnOfVersion3(tx);
  const isReserved = has(tx, 'unsafe') && !has(tx, 'savepoint');
  return async (text, params) => {
    // `begin` may be on its way. What is written outside stays, whatever is said afterwards.
    if (isOutside(tx)) await query('select 1');
    if (isOutside(tx) || (isReserved && (await query(IS_WITHIN))[0]?.['within'] === false)) throw outside();
    const rows = await query(text, params);
    if (isOutside(tx)) throw outside();
    return rows;
  };
}

/** As the server said with its last answer. Older versions of pg do not tell, nor does postgres.js. */
const statusOf = (tx: PostgresClient): unknown => (tx as { getTransactionStatus?(): unknown }).getTransactionStatus?.();
const isOutside = (tx: PostgresClient): boolean => statusOf(tx) === 'I';
export const isInTransaction = (client: PostgresClient): boolean => statusOf(client) === 'T';

/** Clients may be told to rename columns, as `postgres.camel` and pg-camelcase do with `left_ms`. */
function namedAsAsked(rows: readonly Row[]): readonly Row[] {
  const given = Object.keys(rows[0] ?? {});
  if (!given.some((name) => /[A-Z-]/.test(name))) return rows;
  const asked = given.map((name) =>
    name
      .replaceAll('-', '_')
      .replace(/(?<=[a-z\d])[A-Z]/g, '_$&')
      .toLowerCase(),
  );
  return rows.map((row) => Object.fromEntries(given.map((name, i) => [asked[i], row[name]])));
}

/** postgres.js may be told to give `undefined` for it. */
export const isNull = (value: unknown): boolean => value === null || value === undefined;

/** For `decode($1::text, 'hex')`. Clients do not agree on how bytes are handed over, and some would store something else. */
export const digitsOf = (value: Uint8Array): string => Buffer.from(value).toString('hex');

/** A column of bytes. An application may have told its client to leave these as text. */
export function bytesOf(value: unknown): Uint8Array {
  // Under jsdom a Buffer is no instance of the global `Uint8Array`.
  if (ArrayBuffer.isView(value)) return new Uint8Array(value as Uint8Array);
  if (typeof value === 'string' && /^\\x(?:[0-9a-f]{2})*$/.test(value))
    return new Uint8Array(Buffer.from(value.slice(2), 'hex'));
  throw invalid(
    `client must return bytea as bytes, not ${shown(value)}: remove its binary option and any custom parser for that type`,
  );
}

interface Field {
  readonly name: string;
  readonly dataTypeID: number;
}

const BOOLEAN = 16;

function rowsOf(result: unknown): readonly Row[] {
  // Several statements in one text have several results.
  if (Array.isArray(result) && result.every((each) => Array.isArray(each?.rows))) return [];
  const { rows, fields = [] } = (result ?? {}) as { rows?: Record<string, unknown>[]; fields?: readonly Field[] };
  if (Array.isArray(rows)) {
    // An application may have told its client to leave these as text.
    for (const { name, dataTypeID } of fields)
      if (dataTypeID === BOOLEAN)
        for (const row of rows) if (typeof row[name] === 'string') row[name] = row[name] === 't';
    return namedAsAsked(rows);
  }
  throw invalid(
    `the client's results do not have the format of pg or postgres.js: check that it is a PostgreSQL client${OF_AN_ORM}`,
  );
}

/** To commit a transaction that has failed is no error: only the tag of the answer tells. */
export function expectCommitted(answer: unknown): void {
  if (Object(answer).command !== 'ROLLBACK') return;
  throw new EngineError('refused', 'PostgreSQL: a statement has failed, so the transaction was rolled back');
}

/** With errors of the client as ours. */
export async function asked<T>(call: () => Promise<T>): Promise<T> {
  try {
    return await call();
  } catch (error) {
    throw error instanceof EngineError ? error : translated(error);
  }
}

/**
 * https://www.postgresql.org/docs/current/errcodes-appendix.html: connections, resources, rollbacks, an operator's intervention, and a statement, a pause or a
 * transaction that took too long.
 */
const PASSING = /^(?:08|53|40|57P|57014|25P03|25P04|55P03)/;

/** Supavisor, PgCat, Pgpool-II and Neon's proxy give all their errors the code of a defect. Those that pass, by their words: no connection is free, or the server went away. */
const DEFECT = /^(?:XX000|58000)$/;
const PASSING_AT_POOLER =
  /max (?:client|pool)|check ?out|from the pool|too many|temporar|unavailable|multiple retries|connect to compute|control plane request failed|DbHandler exited|database closed|proxy connection|data (?:from|to) (?:DB node|backend)|create a backend/i;

/** PgBouncer calls all its errors a violation of the protocol (08P01), also those that stay. */
const REFUSED_BY_PGBOUNCER =
  /^(?:no such (?:database|user)|(?:"?\w+"? )?authentication failed|login rejected|database ".*" does not exist|unsupported startup parameter|SSL required|transaction blocks not allowed|not allowed$)/;

function isPassing(state: string, error: unknown): boolean {
  const message = messageOf(error);
  // A database that is closed for maintenance, by `allow_connections`. Otherwise that state stays.
  if (state === '55000')
    return (
      (error as { routine?: unknown }).routine === 'CheckMyDatabase' ||
      message.includes('not currently accepting connections')
    );
  // It has run out of numbers for transactions, until it is vacuumed. Other limits stay.
  if (state === '54000') return /^GetNew(?:Transaction|MultiXact)Id$/.test(Object(error).routine);
  // The server has no state for a quota of its disk.
  if (DEFECT.test(state)) return PASSING_AT_POOLER.test(message) || /dis[kc] quota exceeded/i.test(message);
  return PASSING.test(state) && !(state === '08P01' && REFUSED_BY_PGBOUNCER.test(message));
}

/** A standby calls it "not supported" to touch an unlogged table, or to be `serializable`. Its words may be in any language, the names of its routines are not. */
const AT_STANDBY = /during recovery|hot standby|get_relation_info|GetSerializableTransactionSnapshot/;

/** Whether an error, of the client or made of one here, says that its connection is to a server that only reads. */
export function saysReadOnly(error: unknown): boolean {
  const told = error instanceof EngineError ? error.cause : error;
  return isReadOnly(codeOf(told) as string | undefined, told);
}

function isReadOnly(state: string | undefined, error: unknown): boolean {
  if (state !== '0A000') return state === '25006';
  return AT_STANDBY.test(`${messageOf(error)} ${(error as { routine?: unknown }).routine}`);
}

const READ_ONLY =
  'the transaction or the server is read-only; if the primary has moved, the client must reconnect: a pg.Pool does so automatically, and postgres.js needs { max_lifetime: 60 }';

const LOCK_TABLE =
  ': each once() holds a lock until its transaction ends, so commit every few thousand calls, or raise max_locks_per_transaction';

function adviceAtEnd(message: string): string {
  if (message.includes('CONNECTION_DESTROYED'))
    return ': the client was ended, or its target_session_attrs rejected the server, for example a standby';
  return /after calling end|CONNECTION_ENDED/.test(message) ? ': await shared.close() before you end the client' : '';
}

/** Bun's client and Prisma put codes of their own before the server's. */
export function codeOf(error: unknown): unknown {
  const { code, errno, meta } = Object(error);
  if (code === 'ERR_POSTGRES_SERVER_ERROR') return errno;
  return meta?.driverAdapterError ? meta.driverAdapterError.cause?.originalCode : (meta?.code ?? code);
}

/** `pg` gives the severity in the server's language. */
const isPanic = ({ severity, file }: Row): boolean => severity === 'PANIC' || file === 'xlog.c';

/** Classifies a server error that is not known to be transient. */
function reasonOfRefusal(state: string, error: unknown): EngineErrorReason | undefined {
  const text = messageOf(error);
  // PgBouncer in statement mode closes the connection with this error, but the login has succeeded.
  if (text.includes('transaction blocks not allowed')) return undefined;
  // Every error that ends a session is FATAL. `pg` passes on the translated severity, so also check the source file.
  const { severity, file } = Object(error);
  const isFatal = severity === 'FATAL' || ['postinit.c', 'miscinit.c', 'auth.c'].includes(file);
  if (isFatal || state === '28000' || state === '28P01') return 'login-rejected';
  if (state === '42501') return 'permission-denied';
  if (state === '54000') return 'too-large';
  // The classes for an object's state, operator intervention, system errors and internal errors.
  return /^(?:55|57|58|XX)/.test(state) ? 'possibly-transient' : reasonInServerText(text);
}

export function translated(error: unknown): EngineError {
  const code = codeOf(error);
  const message = messageOf(error);
  const details = { cause: error };
  // So does postgres.js call it.
  if (code === 'UNSAFE_TRANSACTION') return outside();
  // Codes of the operating system have no digit: EPIPE.
  const state = typeof code === 'string' && /^(?=.*\d)[0-9A-Z]{5}$/.test(code) ? code : undefined;
  if (state === '42P01' || (state === '3F000' && Object(error).routine === 'get_namespace_oid'))
    return missingTable(message, 'if connections change their search_path, set { schema }', error);
  const fault = state === undefined ? certificateFault('PostgreSQL', 'the server', error, 'ssl') : undefined;
  if (fault !== undefined) return fault;
  if (state === undefined && /password must be a/.test(message))
    return new EngineError('refused', `PostgreSQL: ${message}: set the client's password`, {
      ...details,
      reason: 'login-rejected',
    });
  if (isReadOnly(state, error))
    return new EngineError('unavailable', `PostgreSQL: ${message}: ${READ_ONLY}`, {
      ...details,
      outcome: 'not-applied',
    });
  // The `connectionTimeoutMillis` of a `pg.Pool` expired while all its connections were in use.
  if (message === 'timeout exceeded when trying to connect')
    return new EngineError('unavailable', `PostgreSQL: ${message}`, { ...details, reason: 'overloaded' });
  // What is no answer of the server is a connection that broke, or was never made. `pg` gives these no code.
  if (state === undefined || isPassing(state, error)) {
    // A pooler may have lost the server in the middle of a statement; and a session that is ended while it commits says so afterwards.
    const isCutOff = /^(?:08|XX|58|40003|57P0[12]|25P04)/.test(state ?? '') || isPanic(Object(error));
    const outcome = state === undefined || isCutOff ? 'unknown' : 'not-applied';
    const reason = state === '40001' ? 'serialization-failure' : undefined;
    const advice = state === '53200' && /shared memory/.test(message) ? LOCK_TABLE : adviceAtEnd(message);
    return new EngineError('unavailable', `PostgreSQL: ${message}${advice}`, { ...details, outcome, reason });
  }
  return new EngineError('refused', `PostgreSQL: ${message} (${state})${ADVICE[state] ?? ''}`, {
    ...details,
    reason: reasonOfRefusal(state, error),
    // Poolers also use this SQLSTATE for a fatal error when they lose the server in the middle of a statement.
    outcome: state === 'XX000' && reasonOfRefusal(state, error) === 'login-rejected' ? 'unknown' : 'not-applied',
  });
}

export const KEYS_ADVICE =
  'which can happen after pg_restore -t: restore the whole dump, or recreate the tables from shared.migration and copy the rows';

const ADVICE: Readonly<Record<string, string>> = {
  '23502':
    ": if the sequence was dropped, run alter table quorate_outbox alter seq set default nextval('quorate_outbox_number'), and set the sequence above every seq and pos",
  '25P02': ': an earlier statement failed, so the transaction can only be rolled back',
  '42P05': ': remove { prepares: true } if your pooler does not support prepared statements',
  '42P10': `: a quorate_* table lacks its primary key, ${KEYS_ADVICE}`,
  '42501':
    ': run the SQL in shared.migration as the owner of the tables, and grant this user select, insert, update and delete on the tables quorate_*, and usage on their schema and on the sequence quorate_outbox_number; work that sets a role must reset it',
};

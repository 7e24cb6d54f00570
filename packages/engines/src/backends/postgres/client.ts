/** Wraps the application's client in one query function. It is recognised by its shape: no driver is imported. */
import { createHash } from 'node:crypto';
import { promiseOf } from '../../runtime/async/promise-of.ts';
import { EngineError, invalid, shown } from '../../runtime/errors/engine-error.ts';
import { Warnings } from '../../runtime/warnings.ts';
import { ORM_ADVICE, rejectingQueryFor } from '../sql/foreign-clients.ts';
import { has } from '../sql/pool.ts';
import type { Route } from '../sql/reserved-connection.ts';
import { lacksField } from '../support/drivers/driver-versions.ts';
import { watchCancels } from './driver/cancelled-waits.ts';
import { OpenTransactions } from './driver/open-transactions.ts';
import { isPglite, isPgliteDatabase, sendToPglite } from './driver/pglite.ts';
import { rowsOfPgResult, withOriginalNames } from './driver/rows.ts';
import { outsideTransaction } from './driver/single-connection.ts';
import { refuseVersion3 } from './driver/unsafe-clients.ts';
import { isRepeatable, stillConflicting, throwTranslated, translatingErrors } from './errors.ts';

/** A `pg.Pool`, a `pg.Client`, or a client from `pool.connect()`. */
export interface PgClient {
  // biome-ignore lint/suspicious/noExplicitAny: the types of pg use any here
  query(text: string, params?: unknown[]): Promise<{ rows: any[]; rowCount: number | null }>;
}

/** A postgres.js client, or a transaction from its `begin()`. */
export interface PostgresJsClient {
  // biome-ignore lint/suspicious/noExplicitAny: the types of postgres.js use any here
  unsafe(text: string, params?: any[]): PromiseLike<readonly any[] & { count: number }>;
}

/** A `pg.Pool`. `Own` is the type of its connections. */
export interface PgPool<Own> extends PgClient {
  connect(): Promise<Own>;
  // biome-ignore lint/suspicious/noExplicitAny: TypeScript infers from overloads only if their number matches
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

export interface QueryOptions {
  readonly warnings?: Warnings;
  /**
   * Whether to use named prepared statements on a connection. The default is no, because a pooler may send each
   * statement to a different session.
   */
  readonly prepares?: (connection: PostgresClient) => boolean;
  /** Chooses a connection of the pool for each statement. By default, the pool does. */
  readonly route?: Route<PostgresClient>;
}

/** The signatures that the drivers have besides the public ones above. */
interface PreparingClient {
  unsafe(text: string, params?: unknown[], options?: { readonly prepare: boolean }): PromiseLike<readonly Row[]>;
  query(text: string | { name: string; text: string; values: unknown[] }, params?: unknown[]): Promise<unknown>;
}

type Send = (connection: PostgresClient, text: string, params?: unknown[]) => Promise<readonly Row[]>;

/** A backend has a few dozen statements. */
const TEXTS_MAX = 200;

/** Throws if `client` is not supported. `what` names the argument in the error. */
export function queryOf(client: PostgresClient, what: string, options: QueryOptions = {}): Query {
  checkClient(client, what);
  const isPostgresJs = typeof (client as Partial<PostgresJsClient>).unsafe === 'function';
  const rejecting = isPostgresJs ? undefined : rejectingQueryFor(client, what, 'pg or postgres.js');
  if (rejecting !== undefined) return rejecting;
  const sendOn = isPostgresJs ? sendingWithPostgresJs(client, options) : sendingWithPg(client, options);
  const { route } = options;
  const openTransactions = OpenTransactions.of(client);
  const isSingle = what === 'client' && has(client, 'getTransactionStatus');
  const sendVia: Send = (connection, text, params) =>
    connection === client && openTransactions !== undefined
      ? openTransactions.send((chosen) => sendOn(chosen as PostgresClient, text, params))
      : sendOn(isSingle ? outsideTransaction(connection, text) : connection, text, params);
  const send: Query = (text, params) =>
    route?.((connection) => sendVia(connection, text, params)) ?? sendVia(client, text, params);
  // Building a frequent text again would copy and hash it, for the lookup of its statement's name.
  const texts = options.prepares === undefined ? undefined : new Map<string, string>();
  const textOf = (text: string): string =>
    texts !== undefined && (texts.size < TEXTS_MAX || texts.has(text))
      ? texts.getOrInsertComputed(text, onPrimary)
      : onPrimary(text);
  return isPool(client)
    ? (text, params) => repeatOnConflict(() => send(textOf(text), params))
    : (text, params) => translatingErrors(() => send(textOf(text), params));
}

function checkClient(client: PostgresClient, what: string): void {
  const { unsafe, query } = (client ?? {}) as Partial<PostgresJsClient & PgClient>;
  const hasQuery = typeof query === 'function';
  // These clients have a `query` method too, which would fail in confusing ways.
  if (hasQuery && 'escapeId' in client)
    throw invalid(`${what} is a MySQL client: pass it to mysql() from quorate/engines/mysql`);
  if (hasQuery && 'oneFirst' in client && 'maybeOneFirst' in client)
    throw invalid(`${what} comes from Slonik, which does not accept SQL strings: use pg or postgres.js`);
  // This is Neon's HTTP client, whose `unsafe` sends nothing.
  if (hasQuery && typeof client === 'function' && 'transaction' in client && !('begin' in client))
    throw invalid(
      `${what} sends queries over HTTP, which cannot keep a transaction open: use the Pool of the same package`,
    );
  if (typeof unsafe === 'function') return refuseVersion3(client);
  if (hasQuery) return;
  const wanted =
    what === 'tx'
      ? 'a pg client after begin, or the transaction from sql.begin() of postgres.js'
      : 'a pg.Pool, a pg.Client, a postgres.js client or a PGlite database';
  throw invalid(`${what} must be ${wanted}, not ${shown(client)}${ORM_ADVICE}`);
}

function sendingWithPostgresJs(client: PostgresClient, { prepares, warnings = new Warnings() }: QueryOptions): Send {
  return async (connection, text, params) => {
    const checkReplicated = watchCancels(client, warnings);
    const options = prepares?.(connection) === true ? [{ prepare: true }] : [];
    const rows = await (connection as PreparingClient).unsafe(text, params, ...options);
    checkReplicated?.();
    return withOriginalNames(rows);
  };
}

function sendingWithPg(client: PostgresClient, { prepares }: QueryOptions): Send {
  if (isPglite(client))
    return async (_connection, text, params) => rowsOfPgResult(await sendToPglite(client, text, params));
  /** Statement names by text. A backend has a few dozen statements. */
  const names = new Map<string, string>();
  const nameOf = (text: string): string => {
    if (!names.has(text)) names.set(text, `quorate_${createHash('sha256').update(text).digest('hex').slice(0, 32)}`);
    return names.get(text)!;
  };
  const query = (connection: PostgresClient, text: string, params?: unknown[]): Promise<unknown> => {
    if (isUnconnected(connection))
      throw new EngineError('refused', 'PostgreSQL: the client is not connected: call connect() on it first');
    const pg = connection as PreparingClient;
    const isNamed = params !== undefined && prepares?.(connection) === true;
    return isNamed ? pg.query({ name: nameOf(text), text, values: params }) : pg.query(text, params);
  };
  return (connection, text, params) => promiseOf(() => query(connection, text, params)).then(rowsOfPgResult);
}

/**
 * A `pg.Client` queues its queries until `connect()` is called, which may never happen. Only its private fields show
 * that state. A client from a pool is exempt, because test tools hand out clients that they never connect.
 */
export function isUnconnected(client: object): boolean {
  const { _connecting, _connected } = client as { _connecting?: unknown; _connected?: unknown };
  if (_connected === undefined && 'connectionParameters' in client && 'processID' in client)
    throw lacksField('pg', '_connected', 'refuse a client that would never send its queries');
  return _connecting === false && _connected === false && !('release' in client);
}

/** Returns the pool inside `app.pg` of `@fastify/postgres`, and any other client unchanged. */
export function unwrapped(client: PostgresClient): PostgresClient {
  const { pool, transact } = Object(client);
  return typeof transact === 'function' && has(Object(pool), 'totalCount') ? pool : client;
}

/** Whether each statement may get a different connection, and so runs as a transaction of its own. */
export const isPool = (client: PostgresClient): boolean =>
  has(client, 'unsafe')
    ? !(has(client, 'savepoint') || has(client, 'release'))
    : has(unwrapped(client), 'totalCount') || isPgliteDatabase(client);

/** Keeps Pgpool-II from sending a read to a standby, which may lag. */
const onPrimary = (text: string): string => (/^(?:select|with)/.test(text) ? `/*NO LOAD BALANCE*/ ${text}` : text);

/** Each round of a conflict has one winner. Among eight contenders, one in a hundred loses ten rounds in a row. */
const CONFLICT_ATTEMPTS_MAX = 100;

/** Also translates the error. */
function repeatOnConflict<T>(send: () => Promise<T>, attempt: number = 1): Promise<T> {
  return promiseOf(send).then(undefined, (error: unknown) => {
    if (error instanceof EngineError || !isRepeatable(error)) return throwTranslated(error);
    if (attempt === CONFLICT_ATTEMPTS_MAX) return throwTranslated(stillConflicting(error));
    return repeatOnConflict(send, attempt + 1);
  });
}

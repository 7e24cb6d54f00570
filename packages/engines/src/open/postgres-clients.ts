/** PostgreSQL clients from a URL. An application gets the driver's pool size, and a command a small pool. */
import type { PostgresClient } from '../backends/postgres/index.ts';
import { processEnv } from '../runtime/process/process-env.ts';
import type { Access, Module } from './access.ts';
import type { QueryTimeout } from './query-timeout.ts';
import { postgresTls } from './tls-parameters.ts';
import { OpenError } from './url.ts';

interface Opened {
  readonly client: PostgresClient;
  close(): Promise<unknown>;
}

type Ask = (text: string, params?: unknown[]) => PromiseLike<unknown>;

const CONNECTIONS = 2;
const LIFETIME_SECONDS = 60;
/** The SQLSTATEs of a missing table and a missing schema. */
const NOT_FOUND = ['42P01', '3F000'];
/** Matches the tables and functions that the listing commands read. */
const LISTED =
  /\bquorate_(?:lease|record|log|outbox|queue(?:_job|_batch|_list)?|stream(?:_[a-z]+)?|actor(?:_shard)?)\b/g;
const STREAM_FUNCTION = /^quorate_stream_(?:insert|unnumbered|sequence|state|write|advance|read)$/;
const STREAM_TABLES = ['', '_event', '_record', '_pending', '_place', '_version'].map((end) => `quorate_stream${end}`);

/** Returns the tables that a statement reads, directly or through a function. */
const tablesOf = (text: string, schema: string): string[] =>
  [...new Set(text.match(LISTED))]
    // The name may belong to a table in another schema.
    .filter((name) => text.includes(schema + name))
    .flatMap((name) => (STREAM_FUNCTION.test(name) ? STREAM_TABLES : name))
    .map((name) => schema + name);

/**
 * Wraps a query function so that it first waits for each table's lock with a server-side timeout. A session that is
 * waiting for a lock does not notice that its client has gone.
 *
 * The alternatives fail behind PgBouncer: session settings leak to other clients, statement mode rejects `begin`, and a
 * cancel request can crash version 1.18.
 */
function afterLocks(ask: Ask, { prefix, timeoutMs }: Access): Ask {
  const schema = prefix === undefined ? '' : `"${prefix.replaceAll('"', '""')}".`;
  const limitMs = Math.min(Math.ceil(timeoutMs) + 500, 2 ** 31 - 1);
  const limit = `select set_config('lock_timeout', '${limitMs}', true) where current_setting('lock_timeout') = '0'`;
  const waits = new Map<string, PromiseLike<unknown>>();
  return async (text, params) => {
    for (const table of tablesOf(text, schema)) {
      if (!waits.has(table)) waits.set(table, ask(`${limit}; select 1 from ${table} limit 0`));
      try {
        await waits.get(table);
      } catch (error) {
        // A long-running command must recover when the server does.
        waits.delete(table);
        // The statement may be about to create the table. Otherwise it reports the same error.
        if (!NOT_FOUND.includes(Object(error).code)) throw error;
      }
    }
    return ask(text, params);
  };
}

/**
 * Moves libpq's `dbname` parameter into the path. `pg` ignores the parameter, and would connect to another database.
 */
export function addressForPg({ href, searchParams }: URL): string {
  const database = searchParams.getAll('dbname').at(-1);
  if (!database) return href;
  if (/[#?]/.test(database))
    throw new OpenError(
      'pg does not accept # or ? in the database name of a URL: remove the name from the URL and set PGDATABASE',
    );
  return href.replace(/^([a-z]+:\/\/[^/?#]*)[^?#]*/, (_all, server) => `${server}/${encodeURI(database)}`);
}

export function withPg(pg: Module, access: Access, timeout: QueryTimeout): Opened {
  const { url, options: tls } = postgresTls(access.url, 'pg');
  const pool = new pg.Pool({
    connectionString: addressForPg(url),
    ...tls,
    ...(access.command && { max: CONNECTIONS }),
    connectionTimeoutMillis: access.timeoutMs,
    query_timeout: timeout.ms,
  });
  // A connection error also rejects the affected query, which reports it.
  pool.on('error', () => {});
  // The driver reads this setting for each query.
  pool.on('connect', ({ connectionParameters }: Module) =>
    Object.defineProperty(connectionParameters, 'query_timeout', { get: () => timeout.ms }),
  );
  if (access.command !== undefined) pool.query = afterLocks(pool.query.bind(pool), access);
  return { client: pool, close: () => pool.end() };
}

/** What the manual recommends for a failover and for a pooler, unless the URL sets it. */
function postgresJsSettings({ host, searchParams }: URL): object {
  const settings = {
    max_lifetime: LIFETIME_SECONDS,
    backoff: () => 0.5,
    max_pipeline: 1,
    prepare: false,
    // This fails behind a pooler, and one host leaves no choice.
    ...(host.includes(',') && { target_session_attrs: 'primary' }),
  };
  return Object.fromEntries(Object.entries(settings).filter(([name]) => !searchParams.has(name)));
}

/**
 * The `query_timeout` of postgres.js 4 cancels statements, which is unsafe with a synchronous standby. It therefore
 * applies only while the server has none. That is checked as often as connections are replaced.
 */
function limitQueries(sql: Module, timeout: QueryTimeout): void {
  let isSafe = false;
  let checkAt = 0;
  const check = async (): Promise<void> => {
    const [row] = await sql.unsafe(`select current_setting('synchronous_standby_names') as names`);
    isSafe = row.names === '';
  };
  // The driver reads this setting for each query.
  const seconds = (): number => {
    const now = processEnv().clock.monotonic();
    if (now >= checkAt) {
      checkAt = now + LIFETIME_SECONDS * 1000;
      check().catch(() => {});
    }
    return isSafe ? timeout.ms / 1000 : 0;
  };
  Object.defineProperty(sql.options, 'query_timeout', { get: seconds, enumerable: false });
}

export function withPostgresJs(postgres: Module, access: Access, timeout: QueryTimeout): Opened {
  const { url, options: tls } = postgresTls(access.url, 'postgres');
  const sql = (postgres.default ?? postgres)(url.href, {
    ...postgresJsSettings(url),
    ...tls,
    ...(access.command && { max: CONNECTIONS }),
    connect_timeout: Math.ceil(access.timeoutMs / 1000),
    onnotice: () => {},
  });
  if (timeout.ms > 0 && sql.options.query_timeout === 0 && !url.searchParams.has('query_timeout'))
    limitQueries(sql, timeout);
  const opened = { client: sql, close: () => sql.end({ timeout: 1 }) };
  if (access.command === undefined) return opened;
  const { unsafe } = sql;
  // postgres.js pipelines queries, and PgBouncer then loses responses. Allow only one query per connection at a time.
  const lasts: Promise<unknown>[] = Array(CONNECTIONS).fill(Promise.resolve());
  const ask: Ask = (text, params) => {
    const answer = lasts.shift()!.then(() => unsafe(text, params ?? [], { simple: params === undefined }));
    lasts.push(answer.catch(() => {}));
    return answer;
  };
  sql.unsafe = afterLocks(ask, access);
  return opened;
}

/** PostgreSQL clients from a URL. An application gets the driver's defaults, and a command a small pool. */
import type { PostgresClient } from '../backends/postgres/index.ts';
import type { Access, Module } from './access.ts';
import { OpenError } from './url.ts';

interface Opened {
  readonly client: PostgresClient;
  close(): Promise<unknown>;
}

type Ask = (text: string, params?: unknown[]) => PromiseLike<unknown>;

const CONNECTIONS = 2;
/** The SQLSTATEs of a missing table and a missing schema. */
const NOT_FOUND = ['42P01', '3F000'];
/** Matches the tables that the listing commands read. */
const LISTED_TABLES =
  /\bquorate_(?:lease|record|log|outbox|queue(?:_job)?|stream(?:_event|_record)?|actor(?:_shard)?)\b/g;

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
    for (const name of new Set(text.match(LISTED_TABLES))) {
      const table = schema + name;
      // The name may belong to a table in another schema.
      if (!text.includes(table)) continue;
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

export function withPg(pg: Module, access: Access): Opened {
  const pool = new pg.Pool({
    connectionString: addressForPg(access.url),
    ...(access.command && { max: CONNECTIONS }),
    connectionTimeoutMillis: access.timeoutMs,
    // Otherwise connections that died silently would fill the pool.
    ...(access.command?.isLongRunning && { query_timeout: access.timeoutMs }),
  });
  // A connection error also rejects the affected query, which reports it.
  pool.on('error', () => {});
  if (access.command !== undefined) pool.query = afterLocks(pool.query.bind(pool), access);
  return { client: pool, close: () => pool.end() };
}

export function withPostgresJs(postgres: Module, access: Access): Opened {
  const { url, timeoutMs } = access;
  const sql = (postgres.default ?? postgres)(url.href, {
    ...(access.command && { max: CONNECTIONS }),
    connect_timeout: Math.ceil(timeoutMs / 1000),
    onnotice: () => {},
  });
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

/** Clients for one command. They cancel what is under way when they close: a session that waits for a locked table does not notice that its client is gone. */
import type { PostgresClient } from '@quorate/engines/postgres';
import type { Module } from './redis-clients.ts';

interface Opened {
  readonly client: PostgresClient;
  close(): Promise<unknown>;
}

interface PgSession {
  readonly host: string;
  readonly port: number;
  readonly processID: number;
  readonly secretKey: number;
}

export function withPg(pg: Module, url: URL, timeoutMs: number): Opened {
  const pool = new pg.Pool({ connectionString: url.href, max: 2, connectionTimeoutMillis: timeoutMs });
  // The query that it breaks says so.
  pool.on('error', () => {});
  const sessions = new Set<PgSession>();
  pool.on('connect', (session: PgSession) => sessions.add(session));
  const cancel = ({ host, port, processID, secretKey }: PgSession): void => {
    const connection = new pg.Connection();
    connection.on('error', () => {}).on('connect', () => connection.cancel(processID, secretKey));
    connection.connect(...(host.startsWith('/') ? [`${host}/.s.PGSQL.${port}`] : [port, host]));
  };
  return {
    client: pool,
    close() {
      if (pool.idleCount < pool.totalCount) sessions.forEach(cancel);
      return pool.end();
    },
  };
}

export function withPostgresJs(postgres: Module, url: URL, timeoutMs: number): Opened {
  const sql = postgres.default(url.href, { max: 2, connect_timeout: Math.ceil(timeoutMs / 1000), onnotice: () => {} });
  const open = new Set<{ cancel(): unknown }>();
  const { unsafe } = sql;
  sql.unsafe = (...asked: unknown[]) => {
    const query = unsafe(...asked);
    open.add(query);
    return query.finally(() => open.delete(query));
  };
  return {
    client: sql,
    close() {
      void Promise.allSettled([...open].map((query) => query.cancel()));
      return sql.end({ timeout: 1 });
    },
  };
}

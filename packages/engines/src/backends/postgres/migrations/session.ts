/** The connection on which `prepare()` migrates a schema. The driver's `query_timeout` does not apply to it. */
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { isPool, type PgClient, type PostgresClient, type PostgresJsClient, type Query, queryOf } from '../client.ts';
import { adaptPgPool, leadsToServer } from '../driver/pg-pool-adapter.ts';
import { adaptPostgresJs } from '../driver/postgres-js-pool-adapter.ts';
import { translatingErrors } from '../errors.ts';

export interface MigrationSession extends Disposable {
  readonly query: Query;
  /** Whether all statements reach one session of the server, so that settings and locks can outlast a statement. */
  readonly isDirect: boolean;
}

interface PostgresJsPool {
  reserve(): Promise<PostgresJsClient & { release(): void }>;
}

/** The longest delay of a timer. `pg` has no way to turn a pool's `query_timeout` off for one query. */
const NO_QUERY_TIMEOUT_MS = 2 ** 31 - 1;

/** @param query For a client that has no timeout to lift, such as PGlite. */
export async function openSession(env: EngineEnv, client: PostgresClient, query: Query): Promise<MigrationSession> {
  const pg = adaptPgPool(client);
  if (pg !== undefined) return borrowFromPg(pg);
  if (isPool(client) && adaptPostgresJs(client, env) !== undefined) return reserveFromPostgresJs(client as never);
  const undivided = { isDirect: false, [Symbol.dispose]() {} };
  if ('connectionParameters' in client) return { ...undivided, query: patientPg(client as PgClient) };
  if (typeof client === 'function') return { ...undivided, query: patientPostgresJs(client) };
  return { ...undivided, query };
}

async function borrowFromPg(pool: NonNullable<ReturnType<typeof adaptPgPool>>): Promise<MigrationSession> {
  const checkout = await translatingErrors(() => pool.borrow(() => {}));
  const client = checkout.client as PgClient;
  const send = patientPg(client);
  try {
    return {
      isDirect: await translatingErrors(() => leadsToServer(client)),
      query: (text, params) =>
        send(text, params).catch((error: Error) => {
          checkout.failed(error.cause);
          throw error;
        }),
      [Symbol.dispose]: () => checkout.release(),
    };
  } catch (error) {
    checkout.failed(error);
    checkout.release();
    throw error;
  }
}

async function reserveFromPostgresJs(pool: PostgresJsPool): Promise<MigrationSession> {
  const reserved = await translatingErrors(() => pool.reserve());
  try {
    const isDirect = await translatingErrors(() => reportsOwnProcess(reserved));
    return { isDirect, query: patientPostgresJs(reserved), [Symbol.dispose]: () => reserved.release() };
  } catch (error) {
    reserved.release();
    throw error;
  }
}

/** Like `leadsToServer`, for postgres.js. */
async function reportsOwnProcess(client: PostgresJsClient): Promise<boolean> {
  const rows = await client.unsafe('select pg_backend_pid() as pid');
  return Number(rows[0]?.pid) === Object(rows).state?.pid;
}

function patientPg(client: PgClient): Query {
  const query: PgClient['query'] = (text, values) =>
    client.query({ text, values, query_timeout: NO_QUERY_TIMEOUT_MS } as never);
  return queryOf({ query }, 'client');
}

/** postgres.js has no option for one query, but it does not start a timer for a query that appears to have one. */
function patientPostgresJs(client: PostgresJsClient): Query {
  const unsafe: PostgresJsClient['unsafe'] = (text, params) => {
    const query = client.unsafe(text, params);
    if (Reflect.get(query, 'timer') === null) Reflect.set(query, 'timer', -1);
    return query;
  };
  return queryOf({ unsafe }, 'client');
}

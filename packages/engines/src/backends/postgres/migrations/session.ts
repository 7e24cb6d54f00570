/** The connection on which `prepare()` upgrades a schema. */
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { type PgClient, type PostgresClient, type PostgresJsClient, type Query, queryOf } from '../client.ts';
import { adaptPgPool, leadsToServer } from '../driver/pg-pool-adapter.ts';
import { adaptPostgresJs } from '../driver/postgres-js-pool-adapter.ts';
import { translatingErrors } from '../errors.ts';

export interface MigrationSession extends Disposable {
  readonly query: Query;
  /** Whether all statements reach one session of the server, so that settings and locks can outlast a statement. */
  readonly isDirect: boolean;
}

/** The longest delay of a timer. `pg` has no way to turn a pool's `query_timeout` off for one query. */
const NO_QUERY_TIMEOUT_MS = 2 ** 31 - 1;

/** @param poolQuery For a pool that cannot lend a connection. */
export async function openSession(env: EngineEnv, pool: PostgresClient, poolQuery: Query): Promise<MigrationSession> {
  const pg = adaptPgPool(pool);
  const checkout = await translatingErrors(
    async () => pg?.borrow(() => {}) ?? adaptPostgresJs(pool, env)?.reserve(() => {}),
  );
  if (checkout === undefined) return { query: poolQuery, isDirect: false, [Symbol.dispose]() {} };
  const { client } = checkout;
  const patient: PgClient = {
    query: (text, values) => (client as PgClient).query({ text, values, query_timeout: NO_QUERY_TIMEOUT_MS } as never),
  };
  const send = queryOf(pg === undefined ? client : patient, 'client');
  try {
    return {
      isDirect: await translatingErrors(() =>
        pg === undefined ? reportsOwnProcess(client as PostgresJsClient) : leadsToServer(client as PgClient),
      ),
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

/** Like `leadsToServer`, for postgres.js. */
async function reportsOwnProcess(client: PostgresJsClient): Promise<boolean> {
  const rows = await client.unsafe('select pg_backend_pid() as pid');
  return Number(rows[0]?.pid) === Object(rows).state?.pid;
}

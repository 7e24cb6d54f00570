/**
 * Uses prepared statements on those connections of a `pg.Pool` that lead straight to the server. Planning takes about
 * half the time of a short statement. Behind a pooler, each statement may reach a different session.
 */
import { stateOf } from '../../../runtime/process/shared-state.ts';
import type { PoolAdapter, Route } from '../../sql/reserved-connection.ts';
import type { PgClient, PostgresClient, QueryOptions } from '../client.ts';
import { isUnknownStatement } from '../errors.ts';
import { adaptPgPool, leadsToServer, PgSession } from './pg-pool-adapter.ts';

/** Set when a pool has a pooler, or its sessions lose their statements because the application runs `discard all`. */
class PoolPrepares {
  isDisabled = false;
}

/** Returns the query options for statements that take `route`. An explicit `prepares` option decides by itself. */
export function preparing(
  client: PostgresClient,
  prepares: boolean | undefined,
  route?: Route<PostgresClient>,
): QueryOptions {
  const pool = adaptPgPool(client);
  if (prepares !== undefined || pool === undefined)
    return { prepares: () => Boolean(prepares), ...(route && { route }) };
  const state = stateOf(client, PoolPrepares);
  const chosen = route ?? ((send) => (state.isDisabled ? send(client) : onCheckedConnection(pool, state, send)));
  const noteLoss = (error: unknown): never => {
    state.isDisabled ||= isUnknownStatement(error);
    throw error;
  };
  return {
    prepares: (connection) => !state.isDisabled && stateOf(connection, PgSession).isDirect === true,
    route: (send) => chosen(send).catch(noteLoss),
  };
}

/** Like `preparing`, but also checks the connections that `route` leaves to the pool. */
export function preparingAll(
  client: PostgresClient,
  prepares: boolean | undefined,
  route: Route<PostgresClient>,
): QueryOptions {
  const options = preparing(client, prepares);
  const onPool = options.route ?? ((send) => send(client));
  return {
    ...options,
    route: (send) => route((connection) => (connection === client ? onPool(send) : send(connection))),
  };
}

/** Like `pool.query()`, but first checks a new connection for a pooler. */
async function onCheckedConnection<T>(
  pool: PoolAdapter<PostgresClient>,
  state: PoolPrepares,
  send: (connection: PostgresClient) => Promise<T>,
): Promise<T> {
  const checkout = await pool.borrow(() => {});
  try {
    if (!(await leadsToServer(checkout.client as PgClient))) state.isDisabled = true;
    return await send(checkout.client);
  } catch (error) {
    checkout.failed(error);
    throw error;
  } finally {
    checkout.release();
  }
}

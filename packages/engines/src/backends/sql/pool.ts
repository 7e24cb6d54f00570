/** Reads the size and state of the application's pool. Drivers are recognised by their fields, and never imported. */
import type { PoolLimits } from '../../ports/backend.ts';
import { stateOf } from '../../runtime/process/shared-state.ts';

interface PgPool {
  readonly totalCount?: number;
  readonly idleCount?: number;
  readonly waitingCount?: number;
  /** postgres.js has this field too. */
  readonly options?: { readonly max?: number; readonly max_pipeline?: number; readonly prepare?: boolean };
}

interface MysqlPool {
  /** The callback pool inside a pool of `mysql2/promise`. */
  readonly pool?: Pool;
  readonly config?: { readonly connectionLimit?: number };
  readonly _allConnections?: { readonly length: number };
  readonly _freeConnections?: { readonly length: number };
  readonly _connectionQueue?: { readonly length: number };
}

interface PostgresJsPool {
  readonly stats?: { readonly connections: number; readonly opening: number; readonly idle: number };
}

type Pool = PgPool & MysqlPool & PostgresJsPool;

/**
 * Counts the statements of the rate limiters that postgres.js has pipelined behind other queries. They wait like
 * requests in a pool's queue, but the driver does not report them.
 */
class PipelinedStatements {
  count = 0;
}

const pipelinedOn = (client: object): PipelinedStatements =>
  stateOf(client, PipelinedStatements, () => new PipelinedStatements());

/** Whether this is a postgres.js client whose connections are all open and busy. */
function mustPipeline({ stats, options }: Pool): boolean {
  return stats !== undefined && stats.idle === 0 && stats.connections - stats.opening >= Number(options?.max);
}

/** Like `in`, but also works on a `Proxy` that creates its pool on first use and forwards only reads. */
export const has = (client: object, name: string): boolean => name in client || Reflect.get(client, name) !== undefined;

/** The size of the pool. Undefined if it is unlimited or unknown. */
export function connectionsMax(client: unknown): number | undefined {
  const { pool, config, options } = client as Pool;
  return (pool?.config ?? config)?.connectionLimit || options?.max;
}

/** Whether the pool has a single connection, on which the application may have begun a transaction. */
export const hasOnlyOne = (client: unknown): boolean => connectionsMax(client) === 1;

/** The number of concurrent requests that keeps all of the client's connections busy. */
export function saturatingRequests(client: unknown): number {
  // These fields identify a `pg.Client` and a connection of `mysql2`.
  const isSingle = ['connectionParameters', 'threadId'].some((field) => field in Object(client));
  return 4 * Math.max(4, isSingle ? 1 : (connectionsMax(client ?? {}) ?? 10));
}

/** The upper bound of `minInFlight`. A large pool may lead to a pooler with few server connections. */
const MIN_IN_FLIGHT_MAX = 40;
/** Transactions leave one connection for lease renewals, and one for the queries that their callbacks send. */
const NOT_FOR_TRANSACTIONS = 2;

/** Returns the same object for all backends on one client. The first call's `prepares` counts. */
export function poolLimitsOf(client: object, prepares: boolean = false): PoolLimits {
  return stateOf(client, poolLimitsOf, (): PoolLimits => {
    const size = connectionsMax(client);
    const minInFlight = Math.min(MIN_IN_FLIGHT_MAX, saturatingRequests(client));
    // postgres.js pipelines prepared statements.
    const { max_pipeline = 0, prepare } = (client as Pool).options ?? {};
    const perConnection = Math.max(2, prepares && prepare !== false ? max_pipeline : 0);
    // The bound exists because a fast pool can turn slow while it still has all those requests.
    const maxInFlight = Math.max(4 * minInFlight, perConnection * (size ?? 0));
    return {
      minInFlight,
      connectionsMax: size,
      transactionsMax: size && Math.max(1, size - NOT_FOR_TRANSACTIONS),
      // If other work has filled the pool's queue, rate limits may occupy half of it.
      maxInFlight: () => Math.max(maxInFlight, waitingIn(client) / 2),
      spareConnections: () => (mustPipeline(client) ? 0 - pipelinedOn(client).count : spareConnections(client)),
    };
  });
}

/** See {@link PoolLimits.spareConnections}. Only the pools of `pg` and `mysql2` report their state. */
export function spareConnections(client: Pool): number | undefined {
  const { totalCount, idleCount, _allConnections, _freeConnections } = client.pool ?? client;
  const [max, open] = [connectionsMax(client), totalCount ?? _allConnections?.length];
  if (max === undefined || open === undefined) return undefined;
  return max - open + (idleCount ?? _freeConnections?.length ?? 0) - waitingIn(client);
}

/** The number of requests that wait for a connection, or 0 if the driver does not report it. */
function waitingIn(client: unknown): number {
  const { pool, waitingCount } = client as Pool;
  return waitingCount ?? (pool ?? (client as Pool))._connectionQueue?.length ?? 0;
}

/** Wraps `query` for the rate limiters, so that each response is reported to the pool's `onAnswer`. */
export function metered<Arguments extends unknown[], Result>(
  client: object,
  query: (...args: Arguments) => Promise<Result>,
  prepares: boolean = false,
): { query: (...args: Arguments) => Promise<Result>; pool: PoolLimits } {
  const pool = poolLimitsOf(client, prepares);
  const report = (result: Result): Result => {
    pool.onAnswer?.();
    return result;
  };
  const pipelined = pipelinedOn(client);
  const send = (...args: Arguments): Promise<Result> => {
    if (!mustPipeline(client)) return query(...args).then(report);
    const response = query(...args);
    pipelined.count += 1;
    return response.finally(() => (pipelined.count -= 1)).then(report);
  };
  return { pool, query: send };
}

/** Describes the pool for an error message if requests are waiting for a connection. Otherwise undefined. */
export function describeExhaustion(client: unknown): string | undefined {
  const { pool, idleCount } = client as Pool;
  const { _freeConnections: free } = pool ?? (client as Pool);
  if (waitingIn(client) === 0 || (idleCount ?? free?.length ?? 0) > 0) return undefined;
  return `none of the ${connectionsMax(client)} connections of the application's pool was free: unless the server is not responding, make the pool larger than the number of concurrent long transactions, or start those with held.guard(tx)`;
}

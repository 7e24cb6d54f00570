/** What pools of the application say of their connections, by their shapes. A lock is renewed over one of them: so one must be free now and then. */
import type { PoolLimits } from '../../ports/backend.ts';

interface PgPool {
  readonly totalCount?: number;
  readonly idleCount?: number;
  readonly waitingCount?: number;
  /** Of postgres.js too. */
  readonly options?: { readonly max?: number; readonly max_pipeline?: number; readonly prepare?: boolean };
}

interface MysqlPool {
  /** That of `mysql2`, within the one of `mysql2/promise`. */
  readonly pool?: Pool;
  readonly config?: { readonly connectionLimit?: number };
  readonly _allConnections?: { readonly length: number };
  readonly _freeConnections?: { readonly length: number };
  readonly _connectionQueue?: { readonly length: number };
}

type Pool = PgPool & MysqlPool;

/** Like `in`, also through a `Proxy` that opens its pool at first use, and hands on only what is read. */
export const has = (client: object, name: string): boolean => name in client || Reflect.get(client, name) !== undefined;

/** Undefined: there is no bound, or it is not known. */
function connectionsMax(client: unknown): number | undefined {
  const { pool, config, options } = client as Pool;
  return (pool?.config ?? config)?.connectionLimit || options?.max;
}

/** Enough to keep all its connections busy. */
export function takesMaxOn(client: unknown): number {
  // A `pg.Client`, and a connection of `mysql2`.
  const isSingle = ['connectionParameters', 'threadId'].some((field) => field in Object(client));
  return 4 * Math.max(4, isSingle ? 1 : (connectionsMax(client ?? {}) ?? 10));
}

/** A large pool may lead to a pooler that has few connections. */
const QUESTIONS_MIN_MAX = 40;

const uses = new WeakMap<object, PoolLimits>();

/** A quick pool may become slow with all that it was given. Where its queue is long with other work, limits may have half of it. */
function useOf(client: object, prepares: boolean): PoolLimits {
  const minInFlight = Math.min(QUESTIONS_MIN_MAX, takesMaxOn(client));
  // postgres.js sends prepared statements without waiting for those before.
  const { max_pipeline = 0, prepare } = (client as Pool).options ?? {};
  const each = Math.max(2, prepares && prepare !== false ? max_pipeline : 0);
  const most = Math.max(4 * minInFlight, each * (connectionsMax(client) ?? 0));
  return {
    minInFlight,
    connectionsMax: connectionsMax(client),
    maxInFlight: () => Math.max(most, waitingIn(client) / 2),
    spareConnections: () => spareConnections(client),
  };
}

/** See {@link PoolLimits.spareConnections}. Only the pools of `pg` and `mysql2` report their state. */
function spareConnections(client: Pool): number | undefined {
  const { totalCount, idleCount, _allConnections, _freeConnections } = client.pool ?? client;
  const [max, open] = [connectionsMax(client), totalCount ?? _allConnections?.length];
  if (max === undefined || open === undefined) return undefined;
  return max - open + (idleCount ?? _freeConnections?.length ?? 0) - waitingIn(client);
}

/** For a connection; 0 where it does not say. */
function waitingIn(client: unknown): number {
  const { pool, waitingCount } = client as Pool;
  return waitingCount ?? (pool ?? (client as Pool))._connectionQueue?.length ?? 0;
}

/** For the limits on that client: `query`, with its answers counted. */
export function metered<Asked extends unknown[], Answer>(
  client: object,
  query: (...asked: Asked) => Promise<Answer>,
  prepares: boolean = false,
): { query: (...asked: Asked) => Promise<Answer>; pool: PoolLimits } {
  const pool = uses.get(client) ?? useOf(client, prepares);
  uses.set(client, pool);
  const count = (answer: Answer): Answer => {
    pool.onAnswer?.();
    return answer;
  };
  return { pool, query: (...asked) => query(...asked).then(count) };
}

/** Whether it has one connection only, on which the application may have begun a transaction. */
export const hasOnlyOne = (client: unknown): boolean => connectionsMax(client) === 1;

/** Why nothing can be asked over that client at this moment, as far as it says. */
export function obstacleOf(client: unknown): string | undefined {
  const { pool, idleCount } = client as Pool;
  const { _freeConnections: free } = pool ?? (client as Pool);
  if (waitingIn(client) === 0 || (idleCount ?? free?.length ?? 0) > 0) return undefined;
  return `none of the ${connectionsMax(client)} connections of the application's pool was free: unless the server is not responding, make the pool larger than the number of concurrent long transactions, or start those with held.guard(tx)`;
}

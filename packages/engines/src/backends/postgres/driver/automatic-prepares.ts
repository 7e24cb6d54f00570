/**
 * Uses prepared statements on those connections of a `pg.Pool` that lead straight to the server. Planning takes about
 * half the time of a short statement. Behind a pooler, each statement may reach a different session. See
 * docs/decisions/0042.
 */
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { stateOf } from '../../../runtime/process/shared-state.ts';
import type { Warnings } from '../../../runtime/warnings.ts';
import { type PoolAdapter, type Route, runOn } from '../../sql/reserved-connection.ts';
import { type PgClient, type PostgresClient, type Query, queryOf } from '../client.ts';
import { isUnusableStatement } from '../errors.ts';
import { isInTransaction } from './in-transaction.ts';
import { adaptPgPool, leadsToServer, PgSession } from './pg-pool-adapter.ts';

/**
 * A session's plans are discarded when its prepared statements have taken this long in total. A plan that was made for
 * an empty table scans all of it, and the server would keep that plan until it next analyses the table.
 */
const REPLAN_AFTER_MS = 1000;
/**
 * Such a plan would scan the table once for each item of a batch. So a batch beyond the first size uses only plans that
 * are younger than this. Beyond the second size, planning is a small part of the work.
 */
const BATCH_PLAN_AGE_MAX_MS = 1000;
const SMALL_BATCH_MAX = 10;
const PREPARED_BATCH_MAX = 200;

export interface PreparedQueryOptions {
  readonly env: EngineEnv;
  readonly warnings: Warnings;
  readonly client: PostgresClient;
  /** The option of `postgres()`. Unless it is set, the connection decides. */
  readonly prepares: boolean | undefined;
}

type Send<T> = (connection: PostgresClient) => Promise<T>;

/** Returns the query function for frequent statements. Each text stays in the session, so there must be few of them. */
export function preparedQuery(
  options: PreparedQueryOptions,
  route?: Route<PostgresClient>,
  planAgeMaxMs: number = Number.POSITIVE_INFINITY,
): Query {
  const { env, warnings, client, prepares } = options;
  const pool = prepares === undefined || prepares ? adaptPgPool(client) : undefined;
  if (pool === undefined) {
    // These plans never expire.
    const isPrepared = prepares === true && planAgeMaxMs === Number.POSITIVE_INFINITY;
    return queryOf(client, 'client', { warnings, prepares: () => isPrepared, ...(route && { route }) });
  }
  const sessions = new PreparingSessions(env, client, pool, prepares === undefined, planAgeMaxMs);
  return queryOf(client, 'client', {
    warnings,
    prepares: (connection) => sessions.prepares(connection),
    route: (send) => route?.((connection) => sessions.run(connection, send)) ?? sessions.run(client, send),
  });
}

/** Returns the query function for a frequent statement that looks something up for each of `size` items. */
export type BatchQuery = (size: number) => Query;

export function batchQuery(options: PreparedQueryOptions, route?: Route<PostgresClient>): BatchQuery {
  const small = preparedQuery(options, route);
  const medium = preparedQuery(options, route, BATCH_PLAN_AGE_MAX_MS);
  const large = queryOf(options.client, 'client', { warnings: options.warnings, ...(route && { route }) });
  return (size) => (size <= SMALL_BATCH_MAX ? small : size <= PREPARED_BATCH_MAX ? medium : large);
}

/** Set when a pool has a pooler, or its sessions lose their statements because the application runs `discard all`. */
class PoolPrepares {
  isDisabled = false;
}

class PreparingSessions {
  readonly #env: EngineEnv;
  readonly #client: PostgresClient;
  readonly #pool: PoolAdapter<PostgresClient>;
  /** Undefined if the application has asked for prepared statements, and so vouches for its pooler. */
  readonly #automatic: PoolPrepares | undefined;
  readonly #planAgeMaxMs: number;

  constructor(
    env: EngineEnv,
    client: PostgresClient,
    pool: PoolAdapter<PostgresClient>,
    isAutomatic: boolean,
    planAgeMaxMs: number,
  ) {
    this.#planAgeMaxMs = planAgeMaxMs;
    this.#env = env;
    this.#client = client;
    this.#pool = pool;
    this.#automatic = isAutomatic ? stateOf(client, PoolPrepares) : undefined;
  }

  /** On a pool of one connection, the application may have begun a transaction, which a lost statement would abort. */
  prepares(connection: PostgresClient): boolean {
    return this.#automatic === undefined || !(this.#automatic.isDisabled || isInTransaction(connection));
  }

  /** @param connection A connection that is checked out, or the pool itself. */
  run<T>(connection: PostgresClient, send: Send<T>): Promise<T> {
    if (this.#automatic?.isDisabled === true) return send(connection);
    return connection === this.#client ? this.#runOnAny(send) : this.#runOn(connection as PgClient, send);
  }

  /** Like `pool.query()`, which does not reveal its connection. */
  #runOnAny<T>(send: Send<T>): Promise<T> {
    const runOnSession = (connection: PostgresClient): Promise<T> => this.#runOn(connection as PgClient, send);
    return this.#pool.borrow(() => {}).then((checkout) => runOn(checkout, runOnSession, () => checkout.release()));
  }

  #runOn<T>(connection: PgClient, send: Send<T>): Promise<T> {
    const automatic = this.#automatic;
    const session = stateOf(connection, PgSession);
    if (automatic === undefined || session.isDirect === true) return this.#runWithFreshPlans(connection, session, send);
    return leadsToServer(connection).then((isDirect) => {
      automatic.isDisabled ||= !isDirect;
      return this.#runWithFreshPlans(connection, session, send);
    });
  }

  #runWithFreshPlans<T>(connection: PgClient, session: PgSession, send: Send<T>): Promise<T> {
    if (!this.prepares(connection)) return send(connection);
    const now = this.#env.clock.monotonic();
    session.plansSince ??= now;
    if (session.plansUsedMs < REPLAN_AFTER_MS && now - session.plansSince <= this.#planAgeMaxMs)
      return this.#runPrepared(connection, session, send);
    session.plansUsedMs = 0;
    session.plansSince = now;
    const run = (): Promise<T> => this.#runPrepared(connection, session, send);
    // Some compatible servers lack this command. A broken connection fails the statement too.
    return connection.query('discard plans').then(run, run);
  }

  #runPrepared<T>(connection: PgClient, session: PgSession, send: Send<T>): Promise<T> {
    const { clock } = this.#env;
    const sentAt = clock.monotonic();
    return send(connection).then(
      (result) => {
        session.plansUsedMs += clock.monotonic() - sentAt;
        return result;
      },
      (error: unknown) => {
        session.plansUsedMs += clock.monotonic() - sentAt;
        if (this.#automatic === undefined || !isUnusableStatement(error)) throw error;
        // The server has not executed the statement, so it is safe to send it again.
        this.#automatic.isDisabled = true;
        return send(connection);
      },
    );
  }
}

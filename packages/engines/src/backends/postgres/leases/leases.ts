/**
 * Leases in a table. How a waiter learns that a lease is free depends on the client:
 * - With a `subscriber`, it joins the wait queue and is notified on that connection.
 * - On a `pg.Pool` without a pooler, it does the same on the pool's reserved connection.
 * - Otherwise it polls.
 */
import { LruMap } from '@quorate/patterns/resilience';
import type { AcquireRequest, AcquireResult, Fence, HeldLease, LeaseStore } from '../../../ports/backend.ts';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { EngineError, leaseLost, ROLL_BACK } from '../../../runtime/errors/engine-error.ts';
import { stateOf } from '../../../runtime/process/shared-state.ts';
import type { Warnings } from '../../../runtime/warnings.ts';
import type { LeaseConnection } from '../../sql/lease-connection.ts';
import { describeExhaustion, has, saturatingRequests } from '../../sql/pool.ts';
import { SCAN_NAMES, UNUSED_MS, UnusedNames } from '../../sql/unused-names.ts';
import type { PostgresClient, Query, Row } from '../client.ts';
import { preparedQuery } from '../driver/automatic-prepares.ts';
import { queryWithin } from '../driver/in-transaction.ts';
import { isConcurrentUpdate } from '../errors.ts';
import { prefixCondition } from '../expressions.ts';
import type { Tables } from '../schema.ts';
import { PollerCourtesy } from './poller-courtesy.ts';
import { PoolListener } from './pool-listener.ts';
import { type LeaseStatements, leaseStatements } from './statements.ts';
import { listenerOn, type PostgresSubscriber } from './subscriber.ts';
import { WaitQueue } from './wait-queue.ts';

const KNOWN_MAX = 10_000;

export interface LeaseOptions {
  readonly env: EngineEnv;
  readonly warnings: Warnings;
  readonly client: PostgresClient;
  readonly connection: LeaseConnection<PostgresClient>;
  readonly tables: Tables;
  readonly prepares: boolean | undefined;
  readonly subscriber: PostgresSubscriber | undefined;
}

/** Leases stored as rows of a PostgreSQL table. */
export class PostgresLeases implements LeaseStore {
  readonly maxConcurrentAcquires: number;
  readonly released?: NonNullable<LeaseStore['released']>;
  readonly hadWaiters?: NonNullable<LeaseStore['hadWaiters']>;
  readonly #client: PostgresClient;
  readonly #connection: LeaseConnection<PostgresClient>;
  readonly #warnings: Warnings;
  readonly #query: Query;
  readonly #renewalQuery: Query;
  readonly #sql: LeaseStatements;
  /** Names that this process acquired last, as far as it knows. They have a row, and are usually uncontended. */
  readonly #known = new LruMap<true>(KNOWN_MAX);
  readonly #unused = new UnusedNames((after) => this.#removeUnused(after));
  /** Set if the wait queue is used without a `subscriber`. */
  readonly #automatic: { readonly listener: PoolListener; readonly courtesy: PollerCourtesy } | undefined;
  #queue: WaitQueue | undefined;

  constructor({ env, warnings, client, connection, tables, prepares, subscriber }: LeaseOptions) {
    const poolListener =
      subscriber === undefined && connection.canReserve && has(client, 'totalCount')
        ? stateOf(client, PoolListener, () => new PoolListener(env, client, connection.route('session')))
        : undefined;
    const queryIn = (lane: 'lease' | 'renewal'): Query =>
      preparedQuery({ env, warnings, client, prepares }, connection.route(lane));
    this.maxConcurrentAcquires = saturatingRequests(client);
    this.#client = client;
    this.#connection = connection;
    this.#warnings = warnings;
    this.#query = queryIn('lease');
    this.#renewalQuery = queryIn('renewal');
    this.#sql = leaseStatements(tables);
    this.#automatic = poolListener && { listener: poolListener, courtesy: new PollerCourtesy(env) };
    const listener = subscriber === undefined ? poolListener : listenerOn(subscriber, env, warnings);
    if (listener === undefined) return;
    this.#queue = new WaitQueue(this.#query, tables, listener);
    this.released = (_name, signal, attempt) => this.#released(attempt!, signal);
    // After a handover there is no need to back off. Without one, a poller may be waiting.
    this.hadWaiters = (name) => (subscriber !== undefined || this.#queue?.isContended(name) ? false : undefined);
  }

  get unavailableReason(): string | undefined {
    return describeExhaustion(this.#client);
  }

  /** Whether waiters listen on the reserved connection, or are about to. */
  get #listensOnPool(): boolean {
    return (
      this.#queue !== undefined && this.#automatic?.listener.isBehindPooler === false && this.#connection.canReserve
    );
  }

  acquire(request: AcquireRequest): Promise<AcquireResult> {
    const send = (): Promise<AcquireResult> => this.#withQueueIfAllowed((queue) => this.#acquire(request, queue));
    return this.#connection.acquire(request, send, request.waits && this.#listensOnPool);
  }

  acquireEach(requests: readonly AcquireRequest[]): Promise<AcquireResult[]> {
    const wanted = Object.fromEntries(requests.map(({ name, attempt, ttlMs }) => [name, [attempt, ttlMs]]));
    const send = async (): Promise<Map<unknown, Row>> =>
      new Map((await this.#query(this.#sql.acquireEach, [JSON.stringify(wanted)])).map((row) => [row['name'], row]));
    // It is sent once the first request has reserved the connection.
    let rows: Promise<Map<unknown, Row>> | undefined;
    const resultOf = async (request: AcquireRequest): Promise<AcquireResult> => {
      rows ??= send();
      return this.#resultOf(request, (await rows).get(request.name));
    };
    return Promise.all(requests.map((request) => this.#connection.acquire(request, () => resultOf(request))));
  }

  #acquire(request: AcquireRequest, queue: WaitQueue | undefined): Promise<AcquireResult> {
    const { name, attempt, ttlMs } = request;
    if (this.#known.peek(name) !== true || queue?.isContended(name) === true) return this.#acquireAny(request, queue);
    return this.#query(this.#sql.acquireKnown, [name, attempt, ttlMs]).then((rows) =>
      rows.length === 0 ? this.#acquireAny(request, queue) : this.#resultOf(request, rows[0]),
    );
  }

  /** Also creates the name's row, or joins its wait queue. */
  async #acquireAny(request: AcquireRequest, queue: WaitQueue | undefined): Promise<AcquireResult> {
    const { name, attempt, ttlMs, waits, renews } = request;
    const params = [name, attempt, ttlMs];
    // Without a subscriber, a waiter joins the queue only once it can be notified.
    const canListen = this.#automatic === undefined || (renews === true && queue?.subscription.isLive === true);
    if (queue === undefined || !waits || !canListen)
      return this.#resultOf(request, (await this.#query(this.#sql.acquire, params))[0]);
    const wasQueued = queue.isQueued(attempt);
    const { row, willNotify } = await queue.acquire(request);
    const result = this.#resultOf(request, row);
    const courtesy = this.#automatic?.courtesy;
    if (result.kind === 'taken') {
      if (wasQueued) courtesy?.noteGrant(attempt, result.token);
      return result;
    }
    const retryAfterMs = Math.min(result.retryAfterMs, queue.subscription.pauseMaxMs);
    if (courtesy === undefined || (willNotify && !wasQueued)) return { ...result, retryAfterMs, willNotify };
    return { ...result, retryAfterMs: Math.min(retryAfterMs, courtesy.pollAfterMs(name, result.holder!)) };
  }

  /** There is no row if another process created the name at the same moment. */
  #resultOf({ name }: AcquireRequest, row: Row | undefined): AcquireResult {
    const { token, wait, holder, is_new: isNew } = row ?? {};
    if (typeof token !== 'string') {
      this.#known.delete(name);
      return { kind: 'busy', retryAfterMs: Number(wait ?? 0), holder: BigInt((holder as string | undefined) ?? 0) };
    }
    if (isNew === true) this.#unused.added(name);
    // The name is copied, because a slice of a large string would keep that whole string in memory.
    if (this.#known.get(name) === undefined) this.#known.set(Buffer.from(name).toString(), true);
    return { kind: 'taken', token: BigInt(token) };
  }

  /** Without a `subscriber`, locks must also work for a role that cannot use the table of wait queues. */
  #withQueueIfAllowed<T>(send: (queue: WaitQueue | undefined) => Promise<T>): Promise<T> {
    return send(this.#queue).catch(async (error: unknown) => {
      const isDenied =
        error instanceof EngineError && (error.code === 'not-prepared' || error.reason === 'permission-denied');
      if (!isDenied || this.#automatic === undefined || this.#queue === undefined) throw error;
      const result = await send(undefined);
      this.#queue = undefined;
      return result;
    });
  }

  async *#released(attempt: string, signal: AbortSignal): AsyncGenerator<void, void> {
    const queue = this.#queue;
    if (queue === undefined) return;
    if (this.#automatic !== undefined && !queue.isQueued(attempt)) {
      if (!this.#listensOnPool) return;
      await queue.subscription.start();
      // Makes the waiter ask again now, and so join the queue.
      yield;
    }
    yield* queue.released(attempt, signal);
  }

  renew(name: string, token: bigint, ttlMs: number, _mayShorten?: boolean, attempt?: string): Promise<boolean> {
    const params = [name, String(token), ttlMs];
    return this.#connection.renew(
      attempt,
      ttlMs,
      async () => (await this.#renewalQuery(this.#sql.renew, params)).length > 0,
    );
  }

  release(name: string, attempt: string): Promise<boolean> {
    const send = (queue: WaitQueue | undefined): Promise<boolean> =>
      queue === undefined
        ? this.#query(this.#sql.release, [name, attempt]).then((rows) => rows.length > 0)
        : queue.release(name, attempt, this.#automatic?.courtesy.pauseAfter(attempt));
    return this.#connection.release(attempt, () => {
      const released = this.#withQueueIfAllowed(send);
      return this.#unused.isDue ? released.then((wasKnown) => this.#unused.tidy().then(() => wasKnown)) : released;
    });
  }

  async holder(name: string): Promise<bigint | undefined> {
    const [row] = await this.#query(`${this.#sql.held} and name = $1`, [name]);
    return row && BigInt(row['token'] as string);
  }

  async held(prefix: string): Promise<readonly HeldLease[]> {
    const [hasPrefix, bounds] = prefixCondition('name', prefix);
    const rows = await this.#query(`${this.#sql.held} and ${hasPrefix} order by name`, bounds);
    const queues =
      rows.length === 0 ? [] : await this.#query(`${this.#sql.waiters} and ${hasPrefix} group by name`, bounds);
    // A caller that polls is not in the wait queue, so an empty queue does not mean that nobody waits.
    const waiters = new Map(queues.map((row) => [row['name'], Number(row['count'])]));
    return rows.map((row) => ({
      name: row['name'] as string,
      token: BigInt(row['token'] as string),
      ...(waiters.has(row['name']) && { waiting: waiters.get(row['name']) }),
      since: Math.floor(Number(row['since'])),
      leftMs: Number(row['left_ms']),
    }));
  }

  /**
   * Fences a transaction. Rejects if the lease has been released (its `owner` is null) or has a new holder. An expired
   * lease passes as long as no other process has acquired it.
   */
  async guard(tx: PostgresClient, fence: Fence): Promise<void> {
    const advice = `${ROLL_BACK} (a repeatable read or serializable transaction must begin after the lock is acquired)`;
    let rows: readonly unknown[];
    try {
      rows = await queryWithin(tx, this.#warnings)(this.#sql.guard, [fence.name, String(fence.token)]);
    } catch (error) {
      // Under `repeatable read` and above, the lease has been acquired since the transaction's snapshot.
      throw isConcurrentUpdate(error) ? leaseLost(fence, advice, error) : error;
    }
    if (rows.length === 0) throw leaseLost(fence, advice);
  }

  async #removeUnused(after: string): Promise<string | undefined> {
    const [row] = await this.#query(this.#sql.removeUnused, [after, SCAN_NAMES, UNUSED_MS]);
    await this.#queue?.removeExpired();
    return row?.['last'] as string | undefined;
  }
}

/**
 * The limiters of one coordinator. Each kind of traffic has its own, so that a burst of one cannot block the others.
 */
import { onAbort } from '@quorate/patterns/base';
import type { Backend } from '../../ports/backend.ts';
import type { EngineEnv } from '../async/time.ts';
import { stateOf } from '../process/shared-state.ts';
import { AdaptiveLimit } from './adaptive-limit.ts';
import { ConcurrencyLimiter } from './concurrency-limiter.ts';

/** The usual number of concurrent requests. A large pool may lead to a pooler with few server connections. */
export const CONCURRENT_REQUESTS = 64;
const CONCURRENT_RETRIES = 32;
/** More requests go to a pool only while they take less than this: lease renewals may wait behind them. */
const POOL_FAST_MS = 500;

/**
 * The lanes of {@link RequestLimiters.leases}. `handover`: a release, or a waiter that was notified that the lease is
 * free. `first`: a first attempt. `poll`: a repeated attempt, or leaving a wait queue.
 */
export const LEASE_LANES = { handover: 0, first: 1, poll: 2 } as const;

type Limited = Pick<Backend<unknown>, 'leases' | 'meters'>;
type PoolTraffic = 'saga' | 'step transaction' | 'job' | 'claim';
type CallTraffic = 'cache' | 'job' | 'outbox' | 'queue';

export class RequestLimiters {
  readonly #env: EngineEnv;
  readonly #backend: Limited;
  readonly #calls = new Map<CallTraffic, ConcurrencyLimiter>();
  #leases: ConcurrencyLimiter | undefined;
  /**
   * For retries of requests that timed out. The first attempt may only be stuck in a long queue, which hundreds of
   * retries would lengthen. Unlimited once the coordinator is closing, because no time is left to queue.
   */
  readonly retries: ConcurrencyLimiter;

  constructor(env: EngineEnv, backend: Limited, closing: AbortSignal) {
    this.#env = env;
    this.#backend = backend;
    this.retries = new ConcurrencyLimiter(env, { limit: CONCURRENT_RETRIES });
    onAbort(closing, { handleEvent: () => this.retries.setLimit(Number.POSITIVE_INFINITY) });
  }

  /** For acquiring and releasing leases. Renewals bypass it. */
  get leases(): ConcurrencyLimiter {
    const base = this.#backend.leases.maxConcurrentAcquires;
    this.#leases ??= new ConcurrencyLimiter(this.#env, {
      limit: base === undefined ? Number.POSITIVE_INFINITY : new AdaptiveLimit({ base, min: 4 }),
      lanes: Object.keys(LEASE_LANES).length,
    });
    return this.#leases;
  }

  /** Creates a limiter for requests that are retried, or have a fallback. One timeout fails all the queued ones. */
  background(traffic?: PoolTraffic): ConcurrencyLimiter {
    const parent = traffic && this.pool(traffic);
    return new ConcurrencyLimiter(this.#env, { limit: CONCURRENT_REQUESTS, shedAfter: 1, parent });
  }

  /** For application calls that are not retried. One round of timeouts may only be a pause of this process. */
  calls(traffic: CallTraffic): ConcurrencyLimiter {
    let limiter = this.#calls.get(traffic);
    if (limiter === undefined) {
      const poolCapacity = this.#poolCapacity;
      const limit = new AdaptiveLimit({
        base: Math.min(poolCapacity ?? CONCURRENT_REQUESTS, CONCURRENT_REQUESTS),
        // A client keeps the requests that have timed out, and sends them later.
        min: 2,
        // On a pool, more would only delay the application's own queries.
        max: () => (this.#backend.meters?.pool === undefined ? Number.POSITIVE_INFINITY : CONCURRENT_REQUESTS),
        toleratesLatency: this.#backend.meters?.pool === undefined,
      });
      limiter = new ConcurrencyLimiter(this.#env, { limit, shedAfter: 2 });
      this.#calls.set(traffic, limiter);
    }
    return limiter;
  }

  /** The limiter that all coordinators on the same connection pool share. Undefined if the backend has no pool. */
  pool(traffic: PoolTraffic): ConcurrencyLimiter | undefined {
    const [pool, capacity] = [this.#backend.meters?.pool, this.#poolCapacity];
    if (pool === undefined || capacity === undefined) return undefined;
    const isTransaction = traffic === 'step transaction';
    // A transaction must not wait while a connection is free, because earlier ones may be waiting for it.
    const min = isTransaction ? pool.connectionsMax : 0;
    if (min === undefined) return undefined;
    return stateOf(pool, traffic, () => {
      const base = Math.max(min, Math.min(capacity, CONCURRENT_REQUESTS));
      const limit = new AdaptiveLimit({ base, max: () => pool.maxInFlight?.() ?? 0, fastMs: POOL_FAST_MS });
      // A transaction runs application code, whose timeouts say nothing about the pool.
      return new ConcurrencyLimiter(this.#env, isTransaction ? { limit } : { limit, shedAfter: 1 });
    });
  }

  /** How many requests keep the pool busy, if there is one. */
  get #poolCapacity(): number | undefined {
    return this.#backend.meters?.pool && this.#backend.leases.maxConcurrentAcquires;
  }
}

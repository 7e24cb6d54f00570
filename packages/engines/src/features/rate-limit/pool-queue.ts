/**
 * A connection pool sends every request that it was given, even if the caller has long timed out, and lease renewals
 * wait behind them. So the rate limiters of a process give it less than a second's work. The rest waits here, and is
 * dropped when it times out. See docs/decisions/0016.
 */
import { Instant } from '@quorate/patterns/base';
import { SlidingWindow } from '@quorate/patterns/resilience';
import type { PoolLimits } from '../../ports/backend.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import type { RequestQueue } from '../../runtime/health/guarded-request.ts';
import { ConcurrencyLimiter } from '../../runtime/limiter/concurrency-limiter.ts';
import type { Permit, PermitOptions } from '../../runtime/limiter/permit.ts';
import { stateOf } from '../../runtime/process/shared-state.ts';

/** The limit grows only as statements complete, so that little piles up in a pool that has just become slow. */
const GROWTH_PER_STATEMENT = 3;
/** A request without a response keeps its slot at least this long. Not for ever: only its connection may be dead. */
const SLOT_MIN_MS = 5000;
/** The pool gets this much work: less than makes a grant late, and the four statements of a new quota fit a timeout. */
const BACKLOG_MS = 750;
const RECENT_MS = 250;
const BUCKET_MS = 50;
/** The connections of a typical pool can complete this many statements together, however slow they are. */
const SIMULTANEOUS = 10;

interface QueuedOptions extends PermitOptions {
  readonly timeoutMs: number;
}

export class PoolQueue implements RequestQueue {
  respondedAt: number = Number.NEGATIVE_INFINITY;
  readonly #env: EngineEnv;
  readonly #pool: PoolLimits;
  readonly #limiter: ConcurrencyLimiter;
  readonly #completed = new SlidingWindow(BACKLOG_MS, BACKLOG_MS / BUCKET_MS, 1);
  readonly #completedRecently = new SlidingWindow(RECENT_MS, RECENT_MS / BUCKET_MS, 1);
  /** The queue counts as overloaded for one timeout after a queued request has timed out. */
  #overloadedUntil = Number.NEGATIVE_INFINITY;

  /** Returns the queue that all coordinators on this pool share. */
  static of(env: EngineEnv, pool: PoolLimits): PoolQueue {
    return stateOf(pool, env, () => new PoolQueue(env, pool));
  }

  private constructor(env: EngineEnv, pool: PoolLimits) {
    this.#env = env;
    this.#pool = pool;
    this.#limiter = new ConcurrencyLimiter(env, {
      limit: pool.minInFlight,
      prefersNewest: (oldest) => this.#isHopeless(oldest),
    });
  }

  submit(send: (onEnded: () => void) => void, timeoutMs: number): Disposable | undefined {
    this.#pool.onAnswer = this.#statementCompleted;
    const options: QueuedOptions = { timeoutMs };
    const permit = this.#limiter.enter(options);
    if (permit.decided === undefined) return void this.#send(permit, send, timeoutMs);
    let isSent = false;
    void permit.decided.then(() => {
      isSent = permit.isGranted;
      if (isSent) this.#send(permit, send, timeoutMs);
    });
    return {
      [Symbol.dispose]: () => {
        const now = this.#env.clock.monotonic();
        if (now - permit.queuedAt >= timeoutMs)
          this.#overloadedUntil = Math.max(this.#overloadedUntil, now + timeoutMs);
        if (!isSent) permit[Symbol.dispose]();
      },
    };
  }

  #send(permit: Permit, send: (onEnded: () => void) => void, timeoutMs: number): void {
    const { clock, timers } = this.#env;
    const release = (): void => {
      timer[Symbol.dispose]();
      if (!permit.isGranted) return;
      this.#adjustLimit(0);
      permit[Symbol.dispose]();
    };
    send(release);
    const timer = timers.at(Instant.add(clock.monotonic(), Math.max(timeoutMs, SLOT_MIN_MS)), release);
  }

  readonly #statementCompleted = (): void => {
    this.respondedAt = this.#env.clock.monotonic();
    for (const window of [this.#completed, this.#completedRecently]) {
      window.advance(this.respondedAt);
      window.add(0);
    }
    this.#adjustLimit(GROWTH_PER_STATEMENT);
  };

  #adjustLimit(growth: number): void {
    const wanted = this.#limiter.inFlight + growth;
    const min = this.#pool.minInFlight;
    this.#limiter.setLimit(wanted <= min ? min : Math.max(min, Math.min(wanted, this.#capacity())));
  }

  /** How many statements the pool completes in {@link BACKLOG_MS}. */
  #capacity(): number {
    const now = this.#env.clock.monotonic();
    this.#completed.advance(now);
    this.#completedRecently.advance(now);
    // Statements that waited behind other work complete back to back, which shows the pool's real throughput.
    const recent = (this.#completedRecently.total(0) - SIMULTANEOUS) * (BACKLOG_MS / RECENT_MS);
    const max = this.#pool.maxInFlight?.() ?? Number.POSITIVE_INFINITY;
    return Math.min(max, Math.max(this.#completed.total(0), recent));
  }

  /** Under overload, first-in first-out would send each request just before its timeout, and none would succeed. */
  #isHopeless({ queuedAt, options }: Permit): boolean {
    const now = this.#env.clock.monotonic();
    return now <= this.#overloadedUntil && now >= queuedAt + (options as QueuedOptions).timeoutMs / 2;
  }
}

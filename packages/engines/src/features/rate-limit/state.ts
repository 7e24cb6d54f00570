import { LruMap } from '@quorate/patterns/resilience';
import type { EngineEnv } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import type { RequestGuard } from '../../runtime/health/request-guard.ts';
import { EarlierCounts } from './earlier-counts.ts';
import { PoolQueue } from './pool-queue.ts';

const CANCELLATIONS_MAX = 10_000;
const DENIED_RECOUNTS_MAX = 1000;

/** What the rate limiters of one coordinator share. An application may create a `RateLimiter` for every call. */
export class RateLimitState {
  readonly env: EngineEnv;
  readonly guard: RequestGuard;
  readonly earlier: EarlierCounts;
  readonly poolQueue: PoolQueue | undefined;
  /**
   * True after a recount was late too, or denied, until a grant arrives in time. A backend that is always slow delays
   * all windows equally, and recounting would let no call pass.
   */
  isBackendSlow = false;
  /**
   * The counters whose recount was denied. Their next grant is accepted however late it is, because a large amount may
   * always be slow while other limits are fast.
   */
  readonly deniedRecounts: LruMap<true> = new LruMap(DENIED_RECOUNTS_MAX);
  /** The number of queues that are polling for a reset. */
  pollers = 0;
  /** By stored name: until when a cancellation is remembered. The oldest entry is first. */
  readonly #cancellations = new Map<string, number>();

  constructor(context: Context<unknown>) {
    const { env, backend, health } = context;
    const pool = backend.meters?.pool;
    this.env = env;
    this.guard = health.guard('meters');
    this.earlier = context.state(EarlierCounts);
    this.poolQueue = pool && PoolQueue.of(env, pool);
  }

  /** Whether a waiter has recently cancelled. With a long queue, each one does so soon after reaching the front. */
  hasRecentCancellation(name: string, now: number): boolean {
    return now < (this.#cancellations.get(name) ?? Number.NEGATIVE_INFINITY);
  }

  noteCancellation(name: string, now: number, forMs: number): void {
    this.#cancellations.delete(name);
    for (const [oldest, until] of this.#cancellations) {
      if (until > now && this.#cancellations.size < CANCELLATIONS_MAX) break;
      this.#cancellations.delete(oldest);
    }
    this.#cancellations.set(name, now + forMs);
  }
}

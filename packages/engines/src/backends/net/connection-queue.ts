import type { EngineEnv } from '../../runtime/async/time.ts';
import { ConcurrencyLimiter } from '../../runtime/limiter/concurrency-limiter.ts';

const LANES = { other: 0, urgent: 1 } as const;

/**
 * Limits the concurrent requests to one address to `connections`, and queues the others. Urgent requests wait in a
 * separate lane.
 */
export class ConnectionQueue {
  /** The number of responses from this address so far. */
  responses = 0;
  readonly #limiter: ConcurrencyLimiter;
  #failing = new AbortController();

  constructor(env: EngineEnv, connections: number) {
    this.#limiter = new ConcurrencyLimiter(env, { limit: connections, lanes: Object.keys(LANES).length });
  }

  run<T>(lane: keyof typeof LANES, send: () => Promise<T>): Promise<T> {
    return this.#limiter.run(send, { lane: LANES[lane], signals: [this.#failing.signal] });
  }

  /** Rejects the requests that are waiting now. */
  failWaiting(reason: Error): void {
    this.#failing.abort(reason);
    this.#failing = new AbortController();
  }
}

import { Backoff } from '@quorate/patterns/resilience';
import type { AcquireResult } from '../../ports/backend.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';

/** The loser of a race is often told that the lease has no time left. Without a minimum it would spin. */
export const DELAY_MIN_MS = 50;
/** The longest polling interval without notifications. Polling starts faster, because most locks are held briefly. */
export const POLL_MS = 500;
/** The longest polling interval with notifications, which may be lost. */
const POLL_NOTIFIED_MS = 5000;
/** Delays are lengthened by up to this fraction, so that waiters that were refused together do not return together. */
export const JITTER = 0.25;

const POLLS = /* @__PURE__ */ new Backoff({ baseMs: DELAY_MIN_MS, capMs: POLL_NOTIFIED_MS, jitter: { kind: 'none' } });
const RETRIES = /* @__PURE__ */ new Backoff({ baseMs: 2 * DELAY_MIN_MS, capMs: 1600, jitter: { kind: 'none' } });

/** Chooses the delay before a lease driver's next request. */
export class LeasePacing {
  readonly #env: EngineEnv;
  readonly #retryMaxMs: number;
  #failures = 0;
  #refusals = 0;
  /** The holder's token at the last refusal. */
  #holder: bigint | undefined;

  constructor(env: EngineEnv, retryMaxMs: number) {
    this.#env = env;
    this.#retryMaxMs = retryMaxMs;
  }

  responded(): void {
    this.#failures = 0;
  }

  afterFailure(): number {
    return this.jittered(Math.min(RETRIES.delayMs(++this.#failures, 0, Number), this.#retryMaxMs));
  }

  /** @param wasSubscribed Whether the waiter was subscribed to releases when it sent the refused request. */
  afterRefusal({ retryAfterMs, holder, willNotify }: AcquireResult & { kind: 'busy' }, wasSubscribed: boolean): number {
    // A new holder suggests that the lock is held only briefly, so polling speeds up again.
    if (holder !== this.#holder && !wasSubscribed) this.#refusals = 0;
    this.#holder = holder;
    // A subscribed waiter also polls fast at first, because its subscription may not have reached the server yet.
    const pollMs = Math.min(POLLS.delayMs(++this.#refusals, 0, Number), wasSubscribed ? POLL_NOTIFIED_MS : POLL_MS);
    const delayMs = Math.min(retryAfterMs, willNotify === true ? POLL_NOTIFIED_MS : pollMs);
    return this.jittered(Math.max(delayMs, DELAY_MIN_MS));
  }

  jittered(delayMs: number): number {
    return delayMs * (1 + this.#env.random.stream('engine pauses').float() * JITTER);
  }
}

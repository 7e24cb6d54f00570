/**
 * Keeps a lock fair to processes outside its wait queue: those behind a pooler, or on postgres.js.
 * They poll, and they release without notifying. It applies without a `subscriber`, where such a mix is normal.
 */
import { LruMap } from '@quorate/patterns/resilience';
import { type EngineEnv, sleep } from '../../../runtime/async/time.ts';

const ENTRIES_MAX = 10_000;
/** A lease that is always handed over directly is never free. So it is left free for a moment once per period. */
const PERIOD_MS = 500;
/** The pause lasts a tenth of the time for which the lease was held, within these bounds. */
const [PAUSE_MIN_MS, PAUSE_MAX_MS] = [15, 50];

export class PollerCourtesy {
  readonly #env: EngineEnv;
  /** By attempt: when a contended lease was granted, on the server's clock and on this process's. */
  readonly #grants = new LruMap<{ readonly serverMs: number; readonly localMs: number }>(ENTRIES_MAX);
  /** By name: the last holder that a waiter has seen, and since when. */
  readonly #holders = new LruMap<{ readonly token: bigint; readonly since: number }>(ENTRIES_MAX);

  constructor(env: EngineEnv) {
    this.#env = env;
  }

  noteGrant(attempt: string, token: bigint): void {
    this.#grants.set(attempt, { serverMs: Number(token) / 1000, localMs: this.#env.clock.monotonic() });
  }

  /** Returns the pause before the handover, if one is due. Only one holder has the lease when a period ends. */
  pauseAfter(attempt: string): (() => Promise<void>) | undefined {
    const grant = this.#grants.peek(attempt);
    if (grant === undefined) return undefined;
    this.#grants.delete(attempt);
    const heldMs = this.#env.clock.monotonic() - grant.localMs;
    if ((grant.serverMs % PERIOD_MS) + heldMs < PERIOD_MS) return undefined;
    return () => sleep(this.#env, Math.min(PAUSE_MAX_MS, Math.max(PAUSE_MIN_MS, heldMs / 10)));
  }

  /** The delay before a queued waiter polls again. It starts short for each new holder, which may not notify. */
  pollAfterMs(name: string, holder: bigint): number {
    const now = this.#env.clock.monotonic();
    if (this.#holders.peek(name)?.token !== holder) this.#holders.set(name, { token: holder, since: now });
    return now - this.#holders.peek(name)!.since;
  }
}

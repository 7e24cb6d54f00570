import type { ConsumeResult, Quota } from '../../ports/backend.ts';
import { sleepUnlessAborted } from '../../runtime/async/time.ts';
import { asUnknown, EngineError } from '../../runtime/errors/engine-error.ts';
import { REQUEST_TIMEOUT_MS } from '../../runtime/intercept.ts';
import { type CountedQuota, hasEarlierCounts } from './earlier-counts.ts';
import { storedNameOf, withNumbers } from './keys.ts';
import { EXACT_MAX, type Policy } from './policy.ts';
import { DENIAL_TTL_MS } from './recent-denials.ts';
import type { RateLimitState } from './state.ts';

/** A call whose grant arrives this late would run too close to those of the next window, so it is counted again. */
const LATE_MS = 1000;
/** In a long window the threshold is this fraction of it, because a second count costs more than it protects. */
const LATE_FRACTION = 0.01;
/** The average time between two polls for a reset, over all limits. Thousands of them may have waiters. */
const POLL_SPACING_MS = 10;

/** How long a request may take. */
export interface Timeout {
  readonly timeoutMs: number;
  /** Whether the caller passes uncounted in an outage. Under overload, it then waits longer for the real result. */
  readonly failsOpen: boolean;
}

export interface CounterRequest extends Timeout {
  readonly amount: number;
  /** Whether to reserve future tokens. See `RateLimitStore.consume`. */
  readonly ahead: boolean;
  readonly needsUsage: boolean;
}

export interface CounterResponse extends ConsumeResult {
  /** When the request that has counted was sent, if that was later than the call. */
  readonly sentAt?: number;
}

/** The stored counter of a limit, or of one of its keys. Every request to the backend is sent from here. */
export class Counter {
  /** Equal for counters with the same name, key and parameters. */
  readonly id: string;
  readonly storedName: string;
  readonly policy: Policy;
  readonly hasKey: boolean;
  readonly #state: RateLimitState;
  /** For error messages. It omits the key, which may be a credential. */
  readonly #what: string;
  /** The quota, if it is counted in buckets. */
  readonly #bucketed: Quota | undefined;
  readonly #name: string;
  readonly #key: unknown;

  constructor(state: RateLimitState, policy: Policy, name: string, key: unknown) {
    const { rule } = policy;
    this.hasKey = key !== undefined;
    this.#name = name;
    this.#key = key;
    this.storedName = this.#storedNameOf(withNumbers(name, rule));
    this.id = `${'max' in rule} ${this.storedName}`;
    this.policy = policy;
    this.#state = state;
    this.#what = `request for ${name}`;
    this.#bucketed = 'max' in rule && this.#isBucketed(rule) ? rule : undefined;
  }

  consume(request: CounterRequest): Promise<CounterResponse> {
    const { rule, store } = this.policy;
    if ('max' in rule) return this.#consumeQuota(request, rule);
    const { amount, ahead, needsUsage } = request;
    return this.#send(request, () => store.consume(this.storedName, amount, rule, ahead, needsUsage));
  }

  async remaining(timeoutMs: number): Promise<number> {
    const [{ rule, store }, quota] = [this.policy, this.#bucketed];
    return this.#send({ timeoutMs, failsOpen: false }, async () => {
      const left =
        quota === undefined
          ? await store.left(this.storedName, rule)
          : (await store.consumeBucketed(this.storedName, 0, quota)).remaining;
      return 'max' in rule ? left - (await this.#state.earlier.used(this.#counted(rule))) : left;
    });
  }

  async reset(timeoutMs: number): Promise<void> {
    const { rule, store } = this.policy;
    const method = this.#bucketed === undefined ? 'reset' : 'resetBucketed';
    await this.#send({ timeoutMs, failsOpen: false }, async () => {
      await store[method](this.storedName);
      if ('max' in rule) await this.#state.earlier.reset(this.#counted(rule));
    });
  }

  /** Applies a shorter timeout to a request that is in flight. */
  follow<T>({ timeoutMs, failsOpen }: Timeout, response: Promise<T>): Promise<T> {
    const { guard, poolQueue: queue } = this.#state;
    return guard.follow({ what: this.#what, timeoutMs, overloadedMaxMs: overloadedMaxMs(failsOpen), queue }, response);
  }

  /**
   * Sleeps until `until`, or until `stop` aborts. Returns true early if `amount` becomes available, which means that
   * the limit was reset. Later callers queue behind the sleeping one, so it must not sleep through a reset.
   */
  async sleepUnlessReset(until: number, amount: number, stop: AbortSignal): Promise<boolean> {
    const [state, { env }] = [this.#state, this.#state];
    // Leave time for a pause and a poll that times out, so that an outage cannot delay the waiter.
    for (let dueInMs = 0; until - env.clock.monotonic() > 2 * DENIAL_TTL_MS;) {
      const roundMs = ++state.pollers * POLL_SPACING_MS;
      dueInMs = (dueInMs > 0 ? Math.min(dueInMs, roundMs) : roundMs) - DENIAL_TTL_MS;
      await sleepUnlessAborted(env, DENIAL_TTL_MS, stop);
      state.pollers -= 1;
      if (stop.aborted) return false;
      if (dueInMs > 0) continue;
      if ((await this.remaining(DENIAL_TTL_MS).catch(() => Number.NEGATIVE_INFINITY)) >= amount) return true;
    }
    await sleepUnlessAborted(env, Math.max(0, until - env.clock.monotonic()), stop);
    return false;
  }

  #storedNameOf(name: string): string {
    return this.hasKey ? storedNameOf(name, this.#key) : name;
  }

  #isBucketed({ max }: Quota): boolean {
    return this.hasKey || max > EXACT_MAX;
  }

  #counted(quota: Quota): CountedQuota {
    const counterOf: CountedQuota['counterOf'] = (numbers) => ({
      name: this.#storedNameOf(numbers === undefined ? this.#name : withNumbers(this.#name, numbers)),
      isBucketed: this.#isBucketed(numbers ?? quota),
    });
    return { limit: this.#name, quota, counterOf };
  }

  #send<T>({ timeoutMs, failsOpen }: Timeout, request: () => Promise<T>): Promise<T> {
    const { guard, poolQueue: queue } = this.#state;
    return guard.send({ what: this.#what, timeoutMs, overloadedMaxMs: overloadedMaxMs(failsOpen), queue }, request);
  }

  async #consumeQuota(request: CounterRequest, quota: Quota): Promise<CounterResponse> {
    const [state, { clock }, { store }] = [this.#state, this.#state.env, this.policy];
    let sentAt = 0;
    const noteSent = (): void => {
      sentAt = clock.monotonic();
    };
    const count = (left: Quota): Promise<ConsumeResult> => {
      noteSent();
      return this.#bucketed === undefined
        ? store.consumeWithin(this.storedName, request.amount, left, noteSent, request.needsUsage)
        : store.consumeBucketed(this.storedName, request.amount, left, noteSent);
    };
    const send = (): Promise<ConsumeResult> =>
      hasEarlierCounts(quota) ? state.earlier.consume(this.#counted(quota), request.amount, count) : count(quota);
    for (let isRecount = false; ; isRecount = true) {
      const result = await this.#send(request, send).catch((error: unknown) => {
        // The first count has been applied.
        throw isRecount && error instanceof EngineError ? asUnknown(error) : error;
      });
      // A key stands for a client's allowance, which must not be charged twice because the backend was slow.
      if (this.hasKey) return { sentAt, ...result };
      const [tookMs, isGranted] = [clock.monotonic() - sentAt, result.waitMs === 0];
      const isLate = tookMs > Math.max(LATE_MS, LATE_FRACTION * quota.windowMs);
      // Only a grant shows that the backend is fast again, because a denial writes nothing.
      if (isRecount && (isLate || !isGranted)) state.isBackendSlow = true;
      else if (isGranted && tookMs <= LATE_MS) state.isBackendSlow = false;
      if (isLate && isGranted && !state.isBackendSlow && !state.deniedRecounts.get(this.id)) continue;
      if (isGranted) state.deniedRecounts.delete(this.id);
      else if (isRecount) state.deniedRecounts.set(this.id, true);
      return { sentAt, ...result };
    }
  }
}

const overloadedMaxMs = (failsOpen: boolean): number | undefined => (failsOpen ? REQUEST_TIMEOUT_MS : undefined);

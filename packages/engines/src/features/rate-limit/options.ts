/**
 * Options of `shared.limit()`. Set either `perSecond` for a token bucket, or `max` and `windowMs` for a sliding window.
 * A coordinator refuses other numbers under a name that it already uses. If a deployment changes only `max`
 * of a window of at least a minute, the earlier calls still count. Any other change starts a new count.
 */
export interface RateLimiterOptions {
  /** The sustained rate per second. */
  readonly perSecond?: number | undefined;
  /** The amount available without delay after an idle period. Defaults to one second's worth. */
  readonly burst?: number | undefined;
  /**
   * The maximum amount within any period of `windowMs`, as in "100 per minute". Above 10,000, and for calls with a
   * `key`, a call may stay counted up to 1% longer than `windowMs`.
   *
   * Such a window, and any on etcd or a Quorate cluster, is one row or key with at most 101 counters. Any other stores
   * one row or list entry per unit.
   */
  readonly max?: number | undefined;
  /** The length of the sliding window, in milliseconds. */
  readonly windowMs?: number | undefined;
  /** Timeout of a request to the backend, in milliseconds. Default 5,000. */
  readonly timeoutMs?: number | undefined;
  /**
   * What happens while the backend is unreachable: `reject` fails the call, and `allow` lets it pass uncounted. Default
   * `reject`. A burst or a full connection pool is no outage, and never lets a call pass uncounted.
   *
   * With `allow`, an overloaded call waits for at least five seconds. Then `tryAcquire()` denies it, and `acquire()`
   * tries again. After three timeouts, calls fail or pass immediately until the backend responds again.
   */
  readonly onFailure?: 'reject' | 'allow' | undefined;
}

/** Options of {@link RateLimiter.remaining} and {@link RateLimiter.reset}. */
export interface RateLimitKeyOptions {
  /**
   * Gives this key, such as a user id, its own allowance. Calls without a key share a separate one.
   *
   * A key's stored state expires when it is idle. Keys do not appear in metrics or traces.
   */
  readonly key?: string | number | bigint | undefined;
}

/** Options of {@link RateLimiter.tryAcquire}. */
export interface ConsumeOptions extends RateLimitKeyOptions {
  /** The cost of the call, such as a number of tokens or bytes. A cost of 0 is always allowed. Default 1. */
  readonly amount?: number | undefined;
}

/** Options of {@link RateLimiter.acquire} and {@link RateLimiter.run}. */
export interface WaitOptions extends ConsumeOptions {
  /**
   * Cancels the wait. An amount already requested from the backend goes to the next waiter in this process, or is lost.
   *
   * With `perSecond`, the first waiter reserves future tokens. While waiters keep cancelling, calls with a signal stop
   * reserving, so cheaper calls in other processes may overtake them.
   */
  readonly signal?: AbortSignal | undefined;
  /**
   * Waiters with a higher priority go first within this process. With `perSecond`, the first waiter keeps its position
   * if it waits for a different amount. Default 0.
   */
  readonly priority?: number | undefined;
  /**
   * Maximum wait in milliseconds, after which the call rejects with `rate-limited`. 0 means never wait. Waiting for the
   * backend's response is limited separately, by `timeoutMs`. Unlimited by default.
   *
   * In a token bucket, callers without it can starve callers with it. Set it on all callers or on none.
   */
  readonly waitMaxMs?: number | undefined;
}

/** The result of {@link RateLimiter.tryAcquire}. */
export interface RateLimitResult {
  /** Whether the call is allowed and its amount was consumed. */
  readonly taken: boolean;
  /** Milliseconds until the amount may be available. 0 if the call is allowed. */
  readonly retryAfterMs: number;
  /** The amount left after this call. Undefined if unknown, as for a call that passed uncounted during an outage. */
  readonly remaining: number | undefined;
  /** Milliseconds until the full allowance is available again, without further calls. Undefined if unknown. */
  readonly resetMs: number | undefined;
}

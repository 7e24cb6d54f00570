import type { Context } from '../../runtime/context.ts';
import { EngineError, invalid, shown } from '../../runtime/errors/engine-error.ts';
import { Operation } from '../../runtime/tracing/operation.ts';
import { checkAbove, checkFunction, checkKnown, type Names } from '../../runtime/validation/arguments.ts';
import type { Wish } from './callers.ts';
import { LimitLine } from './limit-line.ts';
import { Limits } from './limits.ts';
import { Meter } from './meter.ts';

const WAIT: Names<WaitOptions> = { amount: true, signal: true, priority: true, waitMaxMs: true };
const SPEND: Names<ConsumeOptions> = { amount: true };

/**
 * Options of `shared.limit()`. Set either `perSecond` for a token bucket, or `max` and `windowMs` for a sliding window.
 * All instances must use the same values.
 */
export interface RateLimiterOptions {
  /** The sustained rate per second. */
  readonly perSecond?: number | undefined;
  /** The amount available without delay after an idle period. Defaults to one second's worth. */
  readonly burst?: number | undefined;
  /** The maximum amount within any period of `windowMs`, as in "100 per minute". At most 10,000. */
  readonly max?: number | undefined;
  /** The length of the sliding window, in milliseconds. */
  readonly windowMs?: number | undefined;
  /** Timeout of a request to the backend, in milliseconds. Default 5,000. */
  readonly timeoutMs?: number | undefined;
  /**
   * What happens while the backend is unreachable: `reject` fails the call, and `allow` lets it pass uncounted. Default
   * `reject`.
   */
  readonly onFailure?: 'reject' | 'allow' | undefined;
}

/** Options of {@link RateLimiter.tryAcquire}. */
export interface ConsumeOptions {
  /** The cost of the call, such as a number of tokens or bytes. Default 1. */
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
   */
  readonly waitMaxMs?: number | undefined;
}

/** The result of {@link RateLimiter.tryAcquire}. */
export interface RateLimitResult {
  /** Whether the call is allowed and its amount was consumed. */
  readonly taken: boolean;
  /** Milliseconds until the amount may be available. 0 if the call is allowed. */
  readonly retryAfterMs: number;
}

const TAKE = new Operation('limit.take');

/** A rate limiter shared by all instances. Create it with `shared.limit()`. */
export class RateLimiter {
  /** The name of the limit. */
  readonly name: string;
  readonly #engine: string;
  readonly #limits: Limits<LimitLine>;
  readonly #timeoutMs: number;
  readonly #isOpen: boolean;
  readonly #meter: Meter;
  /** Kept while it is empty: it knows what was refused. */
  #lastLine: LimitLine;

  /** @internal */
  constructor(context: Context<unknown>, name: string, options: RateLimiterOptions) {
    const { backend: engine, env } = context;
    const limits = context.state(Limits<LimitLine>);
    const { timeoutMs = 5000, onFailure = 'reject' } = options ?? {};
    this.#timeoutMs = checkAbove('timeoutMs', timeoutMs, 0);
    if (onFailure !== 'reject' && onFailure !== 'allow')
      throw invalid(`onFailure must be 'reject' or 'allow', not ${shown(onFailure)}`);
    this.#isOpen = onFailure === 'allow';
    this.name = name;
    this.#engine = engine.name;
    this.#limits = limits;
    this.#meter = new Meter(engine, env, limits, name, options);
    this.#lastLine = new LimitLine(env, limits, this.#meter);
  }

  /**
   * Consumes the amount if it is available now. It never waits, so use `acquire` instead of calling it in a loop. An
   * exhausted limit is reported in the result, not as an error.
   */
  tryAcquire(options: ConsumeOptions = {}): Promise<RateLimitResult> {
    return TAKE.isObserved
      ? this.#observed(options, false, () => this.#tryAcquire(options))
      : this.#tryAcquire(options);
  }

  /** @deprecated Use {@link RateLimiter.tryAcquire}. */
  tryTake(options?: ConsumeOptions): Promise<RateLimitResult> {
    return this.tryAcquire(options);
  }

  async #tryAcquire(options: ConsumeOptions): Promise<RateLimitResult> {
    checkKnown('limit.tryAcquire', options, SPEND);
    const [amount, timeoutMs] = [this.#checked(options.amount ?? 1), this.#timeoutMs];
    const waitMs = await this.#ask({ amount, priority: 0, waits: false, waitMaxMs: 0, signal: undefined, timeoutMs });
    return { taken: waitMs === 0, retryAfterMs: Math.ceil(waitMs) };
  }

  /**
   * Waits until the amount is available, and consumes it. Waiters in one process are served by priority, then in
   * arrival order. With `perSecond`, small amounts cannot starve a large one.
   */
  acquire(options: WaitOptions = {}): Promise<void> {
    return TAKE.isObserved ? this.#observed(options, true, () => this.#acquire(options)) : this.#acquire(options);
  }

  /** @deprecated Use {@link RateLimiter.acquire}. */
  take(options?: WaitOptions): Promise<void> {
    return this.acquire(options);
  }

  #observed<T>({ amount = 1 }: ConsumeOptions, waits: boolean, work: () => Promise<T>): Promise<T> {
    return TAKE.trace({ engine: this.#engine, name: this.name, amount, waits }, work);
  }

  async #acquire(options: WaitOptions): Promise<void> {
    checkKnown('limit.acquire', options, WAIT);
    const { signal, priority = 0, waitMaxMs = Number.POSITIVE_INFINITY } = options;
    const amount = this.#checked(options.amount ?? 1);
    if (typeof priority !== 'number' || Number.isNaN(priority))
      throw invalid(`priority must be a number, not ${shown(priority)}`);
    if (typeof waitMaxMs !== 'number' || !(waitMaxMs >= 0))
      throw invalid(`waitMaxMs must be a number >= 0, not ${shown(waitMaxMs)}`);
    signal?.throwIfAborted();
    if (this.#limits.end.closing.aborted) await this.#limits.end.refuse();
    const waitMs = await this.#ask({ amount, priority, waits: true, waitMaxMs, signal, timeoutMs: this.#timeoutMs });
    if (waitMs === 0) return;
    const retryAfterMs = Math.ceil(waitMs);
    const message = `${this.name}: rate limit reached, retry in ${retryAfterMs} ms`;
    throw new EngineError('rate-limited', message, { outcome: 'not-applied', retryAfterMs });
  }

  /** Waits as `acquire` does, then runs `fn` and returns its result. */
  async run<T>(fn: () => T | Promise<T>, options: WaitOptions = {}): Promise<T> {
    checkFunction('fn', fn);
    await this.acquire(options);
    return fn();
  }

  /** Returns the amount available now to all instances together, without consuming any. */
  async remaining(): Promise<number> {
    return Math.max(0, Math.floor(await this.#meter.left(this.#timeoutMs)));
  }

  /** @deprecated Use {@link RateLimiter.remaining}. */
  left(): Promise<number> {
    return this.remaining();
  }

  /**
   * Restores the full capacity. Other instances see this within a second, and their existing waiters within two. It
   * takes longer in a process that waits on hundreds of limits.
   */
  async reset(): Promise<void> {
    await this.#meter.reset(this.#timeoutMs);
    this.#line.forgetRefusals();
  }

  get #line(): LimitLine {
    this.#lastLine = this.#limits.lines.get(this.#meter.key) ?? this.#lastLine;
    return this.#lastLine;
  }

  #checked(amount: number): number {
    const { most, perSecond } = this.#meter;
    if (checkAbove('amount', amount, 0) > most)
      throw invalid(`amount must be at most ${most}, the capacity of the limit, not ${amount}`);
    if (perSecond === undefined && !Number.isInteger(amount))
      throw invalid(`amount must be an integer for a limit with max, not ${amount}`);
    return amount;
  }

  /** 0 when it was taken, else when to ask again. */
  async #ask(wish: Wish): Promise<number> {
    try {
      return await this.#line.enter(wish);
    } catch (error) {
      const isEngines = error !== wish.signal?.reason && error !== this.#limits.end.closing.reason;
      if (this.#isOpen && isEngines && error instanceof EngineError && error.retryable) return 0;
      throw error;
    }
  }
}

export function checkLimit(limit: unknown): void {
  // By its shape: it may be of another copy of this package.
  const { acquire, remaining } = Object(limit) as Partial<RateLimiter>;
  if (typeof acquire !== 'function' || typeof remaining !== 'function')
    throw invalid(`limit must be a rate limiter from shared.limit(), not ${shown(limit)}`);
}

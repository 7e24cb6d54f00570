import { checkAbove, checkFunction, checkKnown, type Names } from '../arguments.ts';
import { EngineError, invalid, shown } from '../engine-error.ts';
import { Operation } from '../operations/operation.ts';
import type { Backend } from '../ports.ts';
import type { EngineEnv } from '../world.ts';
import type { Wish } from './callers.ts';
import { LimitLine } from './limit-line.ts';
import type { Limits } from './limits.ts';
import { Meter } from './meter.ts';

const WAIT: Names<WaitOptions> = { amount: true, signal: true, priority: true, waitMaxMs: true };
const SPEND: Names<ConsumeOptions> = { amount: true };

/** Either a smooth rate, by `perSecond`, or a strict quota, by `max` and `windowMs`. All instances must say the same. */
export interface RateLimiterOptions {
  /** On average, over any length of time. */
  readonly perSecond?: number | undefined;
  /** How many may come at once after a pause, besides the rate. Default: as many as in a second. */
  readonly burst?: number | undefined;
  /** Never more than that within any `windowMs`, wherever that begins: what services mean by "100 a minute". At most 10,000. */
  readonly max?: number | undefined;
  readonly windowMs?: number | undefined;
  /** How long the engine may be silent. Default 5,000. */
  readonly timeoutMs?: number | undefined;
  /** What becomes of a call when the engine cannot be asked. `reject`, the default: it fails as the engine did. `allow`: it passes, uncounted. */
  readonly onFailure?: 'reject' | 'allow' | undefined;
}

export interface ConsumeOptions {
  /** What it costs: tokens, bytes, places. Default 1. */
  readonly amount?: number | undefined;
}

export interface WaitOptions extends ConsumeOptions {
  /** Gives up waiting. What the engine was being asked for goes to the next in this process, or is lost. With `perSecond`, who was next may have spent its amount ahead; then, for as long as callers keep giving up, those with a signal spend nothing ahead, and cheaper calls of other processes may overtake them. */
  readonly signal?: AbortSignal | undefined;
  /** Who has more goes before others who wait in this process; with `perSecond`, the first of them stays first when it waits for another amount. Default 0. */
  readonly priority?: number | undefined;
  /** Rejects with `rate-limited` rather than wait for longer. 0: it never waits. Default: for as long as it takes. An engine that is silent is waited for besides: see `timeoutMs`. */
  readonly waitMaxMs?: number | undefined;
}

export interface RateLimitResult {
  readonly taken: boolean;
  /** 0 when it was taken. */
  readonly retryAfterMs: number;
}

const TAKE = new Operation('limit.take');

/** What all instances together may do in a time. */
export class RateLimiter {
  readonly name: string;
  readonly #engine: string;
  readonly #limits: Limits<LimitLine>;
  readonly #timeoutMs: number;
  readonly #isOpen: boolean;
  readonly #meter: Meter;
  /** Kept while it is empty: it knows what was refused. */
  #lastLine: LimitLine;

  constructor(
    engine: Backend<never>,
    env: EngineEnv,
    limits: Limits<LimitLine>,
    name: string,
    options: RateLimiterOptions,
  ) {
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

  /** Takes it if it is there, and never waits: so a loop on it needs a pause, or `acquire`. Rejects only when the engine cannot be asked. */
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

  /** Waits until it is there: in turn, by priority within this process. With `perSecond`, nobody who needs much is overtaken for ever by those who need little. */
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
      throw invalid(`waitMaxMs must be a number from 0 on, not ${shown(waitMaxMs)}`);
    signal?.throwIfAborted();
    if (this.#limits.end.closing.aborted) await this.#limits.end.refuse();
    const waitMs = await this.#ask({ amount, priority, waits: true, waitMaxMs, signal, timeoutMs: this.#timeoutMs });
    if (waitMs === 0) return;
    const retryAfterMs = Math.ceil(waitMs);
    const message = `${this.name}: the limit is reached, ask again in ${retryAfterMs} ms`;
    throw new EngineError('rate-limited', message, { outcome: 'not-applied', retryAfterMs });
  }

  /** Runs `fn` when it is its turn, and gives what that gives. */
  async run<T>(fn: () => T | Promise<T>, options: WaitOptions = {}): Promise<T> {
    checkFunction('fn', fn);
    await this.acquire(options);
    return fn();
  }

  /** How many could be taken now, by anybody. Takes none. */
  async remaining(): Promise<number> {
    return Math.max(0, Math.floor(await this.#meter.left(this.#timeoutMs)));
  }

  /** @deprecated Use {@link RateLimiter.remaining}. */
  left(): Promise<number> {
    return this.remaining();
  }

  /** As if nobody had taken any, for all instances within a second, and within two for those who wait already: later in a process that waits at hundreds of limits. */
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
      throw invalid(`amount must be at most ${most}, or it would never be there at once, not ${amount}`);
    if (perSecond === undefined && !Number.isInteger(amount))
      throw invalid(`amount must be a whole number with max, not ${amount}`);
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
    throw invalid(`limit must be what shared.limit() gives, not ${shown(limit)}`);
}

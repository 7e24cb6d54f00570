import { promiseOf } from '../../runtime/async/promise-of.ts';
import { sleep } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import type { Definition } from '../../runtime/declarations.ts';
import { isOverload, isTransient } from '../../runtime/errors/classify.ts';
import { EngineError, invalid, shown } from '../../runtime/errors/engine-error.ts';
import { REQUEST_TIMEOUT_MS } from '../../runtime/intercept.ts';
import { Operation } from '../../runtime/tracing/operation.ts';
import { checkAbove, checkFunction } from '../../runtime/validation/arguments.ts';
import { refuseReserved } from '../../runtime/validation/reserved-names.ts';
import { Counter } from './counter.ts';
import type {
  ConsumeOptions,
  RateLimiterOptions,
  RateLimitKeyOptions,
  RateLimitResult,
  WaitOptions,
} from './options.ts';
import { Policy } from './policy.ts';
import { RateLimitState } from './state.ts';
import type { WaitQueue } from './wait-queue.ts';
import { WaitQueues } from './wait-queues.ts';
import type { Decision, Demand } from './waiters.ts';

/** The result of a call that passes uncounted, as during an outage. */
const UNCOUNTED: Decision = { waitMs: 0 };
/** The result of a fail-open call that local overload kept from being counted. */
const OVERLOADED: Decision = { waitMs: 1000 };

const ACQUIRE = new Operation('limit.take');

/**
 * A rate limiter shared by all instances. Create it with `shared.limit()`.
 *
 * The limit holds by the backend's clock. On etcd and Quorate clusters, admitting a call takes a quorum write, and time
 * comes from the instances' clocks. If those differ by one second, capacity can return one second early.
 *
 * A call whose response is lost or slow may be counted twice, or although it has failed. There is no order between
 * processes, so in a sliding window cheap calls can starve an expensive one.
 */
export class RateLimiter {
  /** The name of the limit. */
  readonly name: string;
  /** Keeps the name in use. @internal */
  readonly definition: Definition<undefined>;
  readonly #context: Context<unknown>;
  readonly #state: RateLimitState;
  readonly #queues: WaitQueues;
  readonly #policy: Policy;
  readonly #timeoutMs: number;
  readonly #failsOpen: boolean;
  /** The queue of calls without a key. It is kept while it is empty, because it remembers recent denials. */
  #queue: WaitQueue | undefined;

  /** @internal */
  constructor(context: Context<unknown>, name: string, options: RateLimiterOptions) {
    const { timeoutMs = REQUEST_TIMEOUT_MS, onFailure = 'reject' } = options ?? {};
    this.#timeoutMs = checkAbove('timeoutMs', timeoutMs, 0);
    if (onFailure !== 'reject' && onFailure !== 'allow')
      throw invalid(`onFailure must be 'reject' or 'allow', not ${shown(onFailure)}`);
    this.#failsOpen = onFailure === 'allow';
    this.name = refuseReserved('limit', name);
    context.backend.declareUse?.('state');
    this.#context = context;
    this.#policy = new Policy(context.backend, options);
    const advice = 'both would use one counter, so use one name for each set of numbers';
    // The two algorithms have separate counters.
    const algorithm = this.#policy.perSecond === undefined ? 'sliding window' : 'token bucket';
    const declaration = { subject: `the ${algorithm} of limit ${name}`, identity: [this.#policy.id], advice };
    this.definition = context.declarations.define(declaration, undefined);
    this.#state = context.state(RateLimitState);
    this.#queues = context.state(WaitQueues);
  }

  /** The largest amount that is available at once: `max` or `burst`. */
  get capacity(): number {
    return this.#policy.capacity;
  }

  /** The time in which an exhausted limit regains its full capacity, in milliseconds. */
  get windowMs(): number {
    return this.#policy.refillMs(this.#policy.capacity);
  }

  /**
   * Consumes the amount if it is available now. It never waits, so use `acquire` instead of calling it in a loop. An
   * exhausted limit is reported in the result, not as an error.
   *
   * @example
   * const { taken, remaining, retryAfterMs } = await limit.tryAcquire({ key: user.id });
   */
  tryAcquire(options: ConsumeOptions = {}): Promise<RateLimitResult> {
    return this.#traced(options, false, () => this.#try(options));
  }

  /**
   * Waits until the amount is available, and consumes it. Waiters in one process are served by priority, then in
   * arrival order. With `perSecond`, small amounts cannot starve a large one.
   */
  acquire(options: WaitOptions = {}): Promise<void> {
    return this.#traced(options, true, () => this.#acquire(options));
  }

  /** Waits as `acquire` does, then runs `fn` and returns its result. */
  async run<T>(fn: () => T | Promise<T>, options: WaitOptions = {}): Promise<T> {
    checkFunction('fn', fn);
    await this.acquire(options);
    return fn();
  }

  /** Returns the amount available now to all instances together, without consuming any. */
  async remaining(options: RateLimitKeyOptions = {}): Promise<number> {
    return wholeAmount(await this.#counterOf(options.key).remaining(this.#timeoutMs));
  }

  /**
   * Restores the full capacity of one `key`, or of the calls without a key. Other instances see this within a second,
   * and their existing waiters within two. It takes longer in a process that waits on hundreds of limits.
   */
  async reset(options: RateLimitKeyOptions = {}): Promise<void> {
    await this.#counterOf(options.key).reset(this.#timeoutMs);
    this.#queueOf(options.key).forgetDenials();
  }

  /** For middleware, which has no coordinator. @internal */
  warnOnce(message: string): void {
    this.#context.warnings.once('QUORATE_RATE_LIMIT', message);
  }

  #traced<T>(options: ConsumeOptions, waits: boolean, work: () => Promise<T>): Promise<T> {
    if (!ACQUIRE.isObserved) return promiseOf(work);
    const { amount = 1 } = options;
    return ACQUIRE.trace({ engine: this.#context.backend.name, name: this.name, amount, waits }, () => promiseOf(work));
  }

  #try(options: ConsumeOptions): Promise<RateLimitResult> {
    const demand: Demand = {
      amount: this.#policy.checkAmount(options.amount ?? 1),
      priority: 0,
      waits: false,
      waitMaxMs: 0,
      signal: undefined,
      timeoutMs: this.#timeoutMs,
      failsOpen: this.#failsOpen,
      needsUsage: true,
    };
    return this.#enqueue(options.key, demand, usageOf);
  }

  #acquire(options: WaitOptions): Promise<void> {
    const { shutdown } = this.#context;
    const { key, signal, priority = 0, waitMaxMs = Number.POSITIVE_INFINITY } = options;
    const amount = this.#policy.checkAmount(options.amount ?? 1);
    if (typeof priority !== 'number' || Number.isNaN(priority))
      throw invalid(`priority must be a number, not ${shown(priority)}`);
    if (typeof waitMaxMs !== 'number' || !(waitMaxMs >= 0))
      throw invalid(`waitMaxMs must be a number >= 0, not ${shown(waitMaxMs)}`);
    signal?.throwIfAborted();
    if (shutdown.closing.aborted) return shutdown.refuse();
    const [timeoutMs, failsOpen] = [this.#timeoutMs, this.#failsOpen];
    const demand: Demand = {
      amount,
      priority,
      waits: true,
      waitMaxMs,
      signal,
      timeoutMs,
      failsOpen,
      needsUsage: false,
    };
    if (failsOpen) return this.#waitThroughOverload(key, demand).then(this.#expectGrant);
    return this.#enqueue(key, demand, this.#expectGrant);
  }

  readonly #expectGrant = ({ waitMs }: Decision): void => {
    if (waitMs === 0) return;
    const retryAfterMs = Math.ceil(waitMs);
    const message = `${this.name}: rate limit reached, retry in ${retryAfterMs} ms`;
    throw new EngineError('rate-limited', message, { outcome: 'not-applied', retryAfterMs });
  };

  async #waitThroughOverload(key: ConsumeOptions['key'], demand: Demand): Promise<Decision> {
    const { env, shutdown } = this.#context;
    const deadline = env.clock.monotonic() + demand.waitMaxMs;
    let decision = await this.#enqueue(key, demand, asDecided);
    while (decision === OVERLOADED && env.clock.monotonic() + decision.waitMs < deadline) {
      await sleep(env, decision.waitMs, demand.signal, shutdown.closing);
      const waitMaxMs = Math.max(0, deadline - env.clock.monotonic());
      decision = await this.#enqueue(key, { ...demand, waitMaxMs }, asDecided);
    }
    return decision;
  }

  /** Queues a call, and applies `onFailure` to its result. */
  #enqueue<T>(key: ConsumeOptions['key'], demand: Demand, resultOf: (decision: Decision) => T): Promise<T> {
    if (demand.amount === 0) return this.#free(key, demand).then(resultOf);
    const queue = this.#queueOf(key);
    if (!this.#failsOpen) return queue.enter(demand, resultOf);
    return queue.enter(demand, asDecided).then(resultOf, (error: unknown) => {
      // The reason of the caller's signal may itself be a transient error.
      if (error === demand.signal?.reason || !isTransient(error)) throw error;
      return resultOf(isOverload(error) ? OVERLOADED : UNCOUNTED);
    });
  }

  /** A call that costs nothing is always allowed, and overtakes any waiters. */
  async #free(key: ConsumeOptions['key'], { needsUsage }: Demand): Promise<Decision> {
    const counter = this.#counterOf(key);
    if (!needsUsage) return UNCOUNTED;
    return counter.remaining(this.#timeoutMs).then(
      (remaining) => ({ waitMs: 0, remaining }),
      () => UNCOUNTED,
    );
  }

  #counterOf(key: ConsumeOptions['key']): Counter {
    return new Counter(this.#state, this.#policy, this.name, key);
  }

  #queueOf(key: ConsumeOptions['key']): WaitQueue {
    if (key !== undefined) return this.#queues.of(this.#counterOf(key));
    this.#queue = this.#queues.of(this.#queue?.counter ?? this.#counterOf(undefined), this.#queue);
    return this.#queue;
  }
}

const asDecided = (decision: Decision): Decision => decision;

function usageOf({ waitMs, remaining, resetMs }: Decision): RateLimitResult {
  return {
    taken: waitMs === 0,
    retryAfterMs: Math.ceil(waitMs),
    remaining: remaining === undefined ? undefined : wholeAmount(remaining),
    resetMs: resetMs === undefined ? undefined : Math.ceil(resetMs),
  };
}

/** Backends compute the amount from a time, so a whole number can come back slightly smaller. */
const wholeAmount = (amount: number): number => Math.max(0, Math.floor(amount + 1e-6));

/** Checks the shape instead of the class, because the limiter may come from another copy of this package. */
export function checkLimit(limit: unknown, what: string = 'limit'): void {
  const { acquire, remaining } = Object(limit) as Partial<RateLimiter>;
  if (typeof acquire !== 'function' || typeof remaining !== 'function')
    throw invalid(`${what} must be a rate limiter from shared.limit(), not ${shown(limit)}`);
}

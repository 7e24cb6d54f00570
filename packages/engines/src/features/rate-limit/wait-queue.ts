/**
 * All calls of this process to one counter wait in one queue. One loop sends a request for the first of them together,
 * one request at a time. No call has a request of its own, so order, priority, cancellation and `close()` work the same
 * whether the limit or the backend's latency causes the wait. See docs/decisions/0016.
 */

import type { Clock } from '@quorate/env';
import { Instant, offAbort, onAbort } from '@quorate/patterns/base';
import { RESOLVED } from '../../runtime/async/promise-of.ts';
import { BatchSize } from './batch-size.ts';
import type { Counter, CounterResponse, Timeout } from './counter.ts';
import { AMOUNTS_MAX, DENIAL_TTL_MS, RecentDenials } from './recent-denials.ts';
import type { RateLimitState } from './state.ts';
import { backlogOf, type Decision, type Demand, type Waiter, Waiters } from './waiters.ts';

/** A cancellation is remembered for this many refills of the burst, so that lost reservations cost 10% at most. */
const CANCELLATION_REFILLS = 10;
/** A request that arrives exactly when a reservation ends may find a debt that is only a rounding error. */
const ROUNDING_MS = 0.01;

/** Keeps track of the queues that have waiters. */
export interface QueueRegistry {
  activated(queue: WaitQueue): void;
  emptied(queue: WaitQueue, hasDenials: boolean): void;
}

/** Too little is available for the first waiter. Meanwhile, requests are sent only for `tryAcquire` calls. */
interface Sleep {
  readonly first: Waiter;
  readonly availableAt: number;
  /** Whether its amount was reserved from future tokens, and may be used at `availableAt`. */
  readonly isReserved: boolean;
  readonly stop: AbortController;
}

/** The request for a batch of calls. */
interface Round {
  readonly batch: readonly Waiter[];
  readonly amount: number;
  /** The last call that had arrived when it began. */
  readonly sequence: number;
  readonly startedAt: number;
  readonly mayReserve: boolean;
  /** Whether it asks for a reservation. */
  readonly ahead: boolean;
}

interface InFlight {
  readonly response: Promise<CounterResponse>;
  readonly timeoutMs: number;
  /** If so, its failure does not concern the sleeping waiters. */
  readonly wasSentDuringSleep: boolean;
}

export class WaitQueue {
  readonly counter: Counter;
  readonly #state: RateLimitState;
  readonly #clock: Clock;
  readonly #registry: QueueRegistry;
  readonly #denials: RecentDenials;
  readonly #waiters = new Waiters();
  /** The distinct timeouts of the calls since the queue was last empty. Usually there is one. */
  #timeouts: Timeout[] = [];
  #batchSize: BatchSize;
  #arrivals = 0;
  #sleep: Sleep | undefined;
  #inFlight: InFlight | undefined;
  /** As of the last response, if that reported it. */
  #usage: { readonly remaining: number; readonly resetAt: number } | undefined;
  #isServing = false;
  #hasLastFailed = false;

  constructor(state: RateLimitState, counter: Counter, registry: QueueRegistry) {
    this.counter = counter;
    this.#state = state;
    this.#clock = state.env.clock;
    this.#registry = registry;
    this.#denials = new RecentDenials(counter.policy.perSecond);
    this.#batchSize = new BatchSize(counter.policy.capacity);
  }

  /** @param resultOf Turns the decision into the caller's result, or throws. A `then` would cost another promise. */
  enter<T>(demand: Demand, resultOf: (decision: Decision) => T): Promise<T> {
    return new Promise((succeed, reject) => {
      const resolve = (decision: Decision): void => {
        try {
          succeed(resultOf(decision));
        } catch (error) {
          reject(error);
        }
      };
      const now = this.#clock.monotonic();
      const knownWaitMs = demand.waits ? undefined : this.#denials.waitMs(demand.amount, now);
      if (knownWaitMs !== undefined) return resolve(this.#denial(demand, knownWaitMs));
      const waiter: Waiter = {
        demand,
        sequence: ++this.#arrivals,
        deadline: now + demand.waitMaxMs,
        timer: undefined,
        isInFlight: false,
        resolve,
        reject,
        handleEvent: () => this.#cancel(waiter),
      };
      onAbort(demand.signal, waiter);
      if (demand.waitMaxMs === 0) this.#waiters.overdue.add(waiter);
      else if (demand.waitMaxMs !== Number.POSITIVE_INFINITY)
        waiter.timer = this.#state.env.timers.at(Instant.of(waiter.deadline), () => this.#expire(waiter));
      this.#waiters.add(waiter);
      if (!this.#timeouts.some((each) => each.timeoutMs === demand.timeoutMs && each.failsOpen === demand.failsOpen))
        this.#timeouts.push(demand);
      this.#applyShorterTimeout(demand);
      this.#wake();
    });
  }

  forgetDenials(): void {
    this.#denials.clear();
  }

  /** Rejects all waiting calls. A `tryAcquire` still gets its result. */
  close(reason: unknown): void {
    for (const waiter of this.#waiters) if (waiter.demand.waits) this.#remove(waiter).reject(reason);
    this.#wake();
  }

  #wake(): void {
    if (this.#isServing) return;
    this.#isServing = true;
    this.#registry.activated(this);
    // Callers that were resumed together call again in the same tick, and should share a request.
    void RESOLVED.then(this.#serve);
  }

  /** Runs until a request is in flight, whose end calls it again. */
  readonly #serve = (): void => {
    for (let batch = this.#nextBatch(); batch.length > 0; batch = this.#nextBatch()) {
      const round = this.#roundOf(batch);
      const { amount, startedAt, ahead } = round;
      const knownWaitMs = ahead ? undefined : this.#denials.waitMs(amount, startedAt, batch.length > 1);
      if (knownWaitMs === undefined) return this.#send(round);
      this.#decide(round, { waitMs: knownWaitMs }, true);
    }
    this.#isServing = false;
    if (!this.#waiters.isEmpty) return;
    this.#registry.emptied(this, !this.#denials.isEmpty);
    this.#timeouts = [];
    this.#batchSize = new BatchSize(this.counter.policy.capacity);
  };

  /** Denies the calls that need no request, and returns the first of the others: at least one, if there is any. */
  #nextBatch(): Waiter[] {
    const waiters = this.#waiters;
    this.#endObsoleteSleep();
    if (waiters.isEmpty) return [];
    for (const waiter of waiters.overdue) this.#denyIfBehind(waiter);
    this.#endObsoleteSleep();
    const now = this.#clock.monotonic();
    const candidates = this.#sleep === undefined ? waiters : [...waiters.overdue].filter(({ demand }) => !demand.waits);
    const batch: Waiter[] = [];
    let amount = 0;
    for (const waiter of candidates) {
      const knownWaitMs = this.#denials.waitMs(waiter.demand.amount, now);
      if (knownWaitMs !== undefined && now + knownWaitMs > waiter.deadline) {
        this.#deny(waiter, knownWaitMs);
        continue;
      }
      amount += waiter.demand.amount;
      if (batch.length > 0 && amount > this.#batchSize.size) break;
      batch.push(waiter);
    }
    return batch;
  }

  #roundOf(batch: readonly Waiter[]): Round {
    const amount = batch.reduce((sum, { demand }) => sum + demand.amount, 0);
    const startedAt = this.#clock.monotonic();
    const mayReserve = batch.length === 1 && this.#mayReserve(batch[0]!.demand, startedAt);
    // A request that may reserve costs some backends more, so a plain one is tried first.
    const ahead = mayReserve && this.#batchSize.wasEverDenied;
    return { batch, amount, sequence: this.#arrivals, startedAt, mayReserve, ahead };
  }

  /** @param isRemembered Whether the response repeats a recent denial. */
  #decide(round: Round, response: CounterResponse, isRemembered: boolean): void {
    const { batch, amount, sequence, startedAt, mayReserve, ahead } = round;
    const { waitMs, isAhead: isReserved = false, sentAt = startedAt } = response;
    if (waitMs === 0) {
      this.#batchSize.granted(amount, sequence);
      return this.#grant(amount, batch);
    }
    this.#batchSize.denied(amount, sequence);
    if (batch.length > 1) return;
    const only = batch[0]!;
    if (!isRemembered) {
      if (!isReserved) this.#denials.add(amount, sentAt, waitMs);
      this.#denySimilar(amount, sequence, sentAt, waitMs);
    }
    if (mayReserve && !ahead) return;
    const availableAt = this.#clock.monotonic() + waitMs;
    if (!only.demand.waits || availableAt > only.deadline) return this.#deny(only, waitMs);
    // Another process holds the reservation, and may renew it when it ends. The next request must arrive at that
    // moment, or it is denied for ever.
    const debtMs = ahead && !isReserved ? waitMs - this.counter.policy.refillMs(amount) + ROUNDING_MS : 0;
    const sleep = { first: only, availableAt, isReserved, stop: new AbortController() };
    void this.#sleepUntil(debtMs > 0 ? startedAt + Math.max(1, debtMs) : availableAt, sleep);
  }

  /**
   * Also denies the overdue calls that had arrived by then and want at least as much. A short denial may have expired
   * by the time it arrives, and each of them would then need its own request.
   */
  #denySimilar(amount: number, sequence: number, sentAt: number, waitMs: number): void {
    // A longer one is left to `RecentDenials`, which gives each amount its own wait.
    if (Math.min(waitMs, DENIAL_TTL_MS) > AMOUNTS_MAX * (this.#clock.monotonic() - sentAt)) return;
    for (const waiter of this.#waiters.overdue) {
      const extra = waiter.demand.amount - amount;
      if (waiter.sequence <= sequence && extra >= 0) this.#deny(waiter, waitMs + this.counter.policy.refillMs(extra));
    }
  }

  /** A reservation cannot be returned, so a call that may soon give up makes none. */
  #mayReserve({ waitMaxMs, signal }: Demand, now: number): boolean {
    if (this.counter.policy.perSecond === undefined || waitMaxMs !== Number.POSITIVE_INFINITY) return false;
    return signal === undefined || !this.#state.hasRecentCancellation(this.counter.storedName, now);
  }

  #send(round: Round): void {
    const { batch, amount, ahead } = round;
    const timeoutMs = this.#timeouts.reduce((longest, each) => Math.max(longest, each.timeoutMs), 0);
    const failsOpen = this.#timeouts.some((each) => each.failsOpen);
    const needsUsage = batch.some(({ demand }) => demand.needsUsage);
    const response = this.counter.consume({ amount, ahead, needsUsage, timeoutMs, failsOpen });
    const inFlight = { response, timeoutMs, wasSentDuringSleep: this.#sleep !== undefined };
    this.#inFlight = inFlight;
    for (const each of this.#timeouts) this.#applyShorterTimeout(each);
    for (const waiter of batch) waiter.isInFlight = true;
    const ended = (): void => {
      this.#inFlight = undefined;
      for (const waiter of batch) waiter.isInFlight = false;
    };
    response.then(
      (received) => {
        const { remaining, resetMs } = received;
        const hasUsage = remaining !== undefined && resetMs !== undefined;
        this.#usage = hasUsage ? { remaining, resetAt: this.#clock.monotonic() + resetMs } : undefined;
        this.#hasLastFailed = false;
        ended();
        this.#decide(round, received, false);
        this.#serve();
      },
      (error: unknown) => {
        for (const waiter of batch) this.#remove(waiter).reject(error);
        // A single failure may concern one connection. If every request fails slowly, though, calls would pile up.
        if (this.#hasLastFailed || Object(error).code === 'timed-out') this.#failWaiters(inFlight, timeoutMs, error);
        this.#hasLastFailed = true;
        ended();
        this.#serve();
      },
    );
  }

  /** For calls whose timeout is shorter than that of the request in flight. */
  #applyShorterTimeout(timeout: Timeout): void {
    const inFlight = this.#inFlight;
    if (inFlight === undefined || timeout.timeoutMs >= inFlight.timeoutMs) return;
    const settled = inFlight.response.catch(() => {});
    this.counter
      .follow(timeout, settled)
      .catch((error: unknown) => this.#failWaiters(inFlight, timeout.timeoutMs, error));
  }

  /** Rejects the calls that have been waiting behind a failed request, unless their timeout is longer. */
  #failWaiters({ wasSentDuringSleep }: InFlight, timeoutMs: number, error: unknown): void {
    for (const waiter of this.#waiters) {
      const { demand } = waiter;
      if (demand.timeoutMs <= timeoutMs && !(demand.waits && wasSentDuringSleep)) this.#remove(waiter).reject(error);
    }
  }

  /**
   * Distributes a grant. The share of calls that have cancelled goes to the next ones, because with equal timeouts the
   * first ones are always about to cancel. It is never saved for later, which could exceed the limit.
   */
  #grant(amount: number, batch: readonly Waiter[]): void {
    let rest = amount;
    const admit = (waiter: Waiter): void => {
      rest -= waiter.demand.amount;
      const usage = waiter.demand.needsUsage ? this.#usage : undefined;
      // Report what each call would have seen if the batch had been sent one by one.
      const resetMs = usage && Math.max(0, usage.resetAt - this.#clock.monotonic());
      this.#remove(waiter).resolve({ waitMs: 0, remaining: usage && usage.remaining + rest, resetMs });
    };
    let hasCancelled = false;
    for (const waiter of batch) {
      if (this.#waiters.has(waiter)) admit(waiter);
      else hasCancelled = true;
    }
    if (!hasCancelled) return;
    for (const waiter of this.#waiters) {
      if (waiter.demand.amount > rest) return;
      admit(waiter);
    }
  }

  async #sleepUntil(until: number, sleep: Sleep): Promise<void> {
    const { first, isReserved, stop } = sleep;
    const { amount } = first.demand;
    this.#sleep = sleep;
    // A reservation makes the remaining amount negative, so 0 already shows a reset.
    const wasReset = await this.counter.sleepUnlessReset(until, isReserved ? 0 : amount, stop.signal);
    if (stop.signal.aborted) return;
    this.#sleep = undefined;
    const mostUrgent = this.#waiters.firstWaiting;
    if (wasReset) this.#denials.clear();
    else if (isReserved) this.#grant(amount, [mostUrgent?.demand.amount === amount ? mostUrgent : first]);
    this.#wake();
  }

  /** Without a reservation, the sleep ends when another waiter is first, because that one may need less. */
  #endObsoleteSleep(): void {
    const sleep = this.#sleep;
    if (sleep === undefined) return;
    const first = this.#waiters.firstWaiting;
    if (sleep.isReserved ? first !== undefined : first === sleep.first) return;
    sleep.stop.abort();
    this.#sleep = undefined;
  }

  #expire(waiter: Waiter): void {
    this.#waiters.overdue.add(waiter);
    this.#endObsoleteSleep();
    this.#denyIfBehind(waiter);
    this.#wake();
  }

  /** Denies an overdue call only if the limit is exhausted. The backend's latency alone is no reason. */
  #denyIfBehind(waiter: Waiter): void {
    const [sleep, { policy }, { demand }] = [this.#sleep, this.counter, waiter];
    if (waiter.isInFlight || waiter === sleep?.first) return;
    if (sleep !== undefined && demand.waits) {
      const included = this.#waiters.has(sleep.first) ? backlogOf(sleep.first) : 0;
      const othersMs = policy.refillMs(Math.max(0, this.#waiters.backlog(demand.priority) - included));
      this.#remove(waiter).resolve({ waitMs: Math.max(1, sleep.availableAt - this.#clock.monotonic() + othersMs) });
    } else if (waiter.sequence <= this.#batchSize.exhaustedUpTo) this.#deny(waiter, policy.refillMs(demand.amount));
  }

  #deny(waiter: Waiter, waitMs: number): void {
    const { demand } = this.#remove(waiter);
    // A retry of `acquire` would queue behind the current waiters.
    const backlogMs = demand.waits ? this.counter.policy.refillMs(this.#waiters.backlog(demand.priority)) : 0;
    waiter.resolve(this.#denial(demand, Math.max(1, waitMs, backlogMs)));
  }

  #denial({ amount, needsUsage }: Demand, waitMs: number): Decision {
    const usage = this.#usage;
    if (!needsUsage || usage === undefined) return { waitMs };
    const resetMs = Math.max(waitMs, usage.resetAt - this.#clock.monotonic());
    return { waitMs, remaining: Math.min(usage.remaining, Math.ceil(amount) - 1), resetMs };
  }

  #cancel(waiter: Waiter): void {
    const { policy, storedName } = this.counter;
    if (policy.perSecond !== undefined) {
      const forMs = CANCELLATION_REFILLS * Math.max(1000, policy.refillMs(policy.capacity));
      this.#state.noteCancellation(storedName, this.#clock.monotonic(), forMs);
    }
    this.#remove(waiter).reject(waiter.demand.signal!.reason);
    this.#wake();
  }

  #remove(waiter: Waiter): Waiter {
    if (!this.#waiters.delete(waiter)) return waiter;
    waiter.timer?.[Symbol.dispose]();
    offAbort(waiter.demand.signal, waiter);
    return waiter;
  }
}

/** Decides whether a request to a service is sent, to which instance, and whether it is repeated. */

import type { EngineEnv } from '@quorate/engines';
import { boundary, checkCalls } from '@quorate/engines/internal';
import type { Instant, RandomNumber } from '@quorate/patterns/base';
import { ANY, throws } from '@quorate/patterns/base';
import type { RequestResult } from '@quorate/patterns/discovery';
import { Circuit, type CircuitTicket, REFUSED, RetryBudget } from '@quorate/patterns/resilience';
import { circuitOpen, noInstances } from '../errors.ts';
import type { MeshSettings } from '../options.ts';
import type { ListedInstance } from '../registry/listing.ts';
import { InstancePool, type PickOptions, type Target } from './instance-pool.ts';
import type { AttemptOutcome } from './outcome.ts';
import type { ServiceCounters } from './service-counters.ts';

/** One request's way through the instances of a service. Create it with `mesh.route()`. */
export interface Route {
  /** The service that was asked for, in lower case. */
  readonly service: string;
  /** The instance to send the request to. */
  readonly instance: ListedInstance;
  /** Its address and port, as they appear in a URL. */
  readonly authority: string;
  /** Reports how the attempt ended. Call it for every attempt. Further calls for the same attempt are ignored. */
  settle(outcome: AttemptOutcome): void;
  /**
   * Picks the next instance for a settled route, if its outcome calls for a retry and one is safe and allowed. Returns
   * whether to send the request again. A request that is not `idempotent` is retried only after `not-connected`.
   */
  retry(idempotent: boolean): boolean;
}

export interface BalancerContext {
  readonly clock: EngineEnv['clock'];
  readonly random: RandomNumber;
  readonly settings: MeshSettings;
}

/** Bounds the time that one request spends on instances that refuse connections. */
const ATTEMPTS_WITHOUT_CONNECTION_MAX = 8;
/** The circuit opens after this many failures in a row, counted from when every instance is failing. */
const CIRCUIT_FAILURES = 10;
const NONE: readonly string[] = [];

const RESULTS: Readonly<Record<AttemptOutcome, RequestResult | undefined>> = {
  success: 'success',
  'server-error': 'server-error',
  unavailable: 'gateway-error',
  'no-response': 'local-failure',
  'not-connected': 'local-failure',
  'connection-closed': undefined,
  cancelled: undefined,
};

interface Attempt {
  readonly target: Target;
  readonly beganAt: Instant;
  readonly circuit: Circuit | undefined;
  readonly ticket: CircuitTicket;
  outcome: AttemptOutcome | undefined;
}

/** Balances requests over the instances of a service, or over those with one tag. */
export class Balancer {
  readonly pool: InstancePool;
  readonly settings: MeshSettings;
  readonly service: string;
  readonly #clock: EngineEnv['clock'];
  readonly #counters: ServiceCounters;
  readonly #budget: RetryBudget;
  #circuit: Circuit | undefined;

  constructor({ clock, random, settings }: BalancerContext, service: string, counters: ServiceCounters) {
    this.pool = new InstancePool(random, settings, clock.monotonic(), () => counters.ejections++);
    this.settings = settings;
    this.service = service;
    this.#clock = clock;
    this.#counters = counters;
    this.#budget = new RetryBudget({ ratio: settings.retryRatio });
  }

  update(usable: readonly ListedInstance[]): void {
    const hasNewInstance = this.pool.update(usable, this.#clock.monotonic());
    const { circuitOpenMs: openMs } = this.settings;
    // A new instance may be the repair, so it does not wait for an open circuit.
    if (hasNewInstance && openMs > 0)
      this.#circuit = new Circuit({ failuresInARow: CIRCUIT_FAILURES, failureRate: 1, openMs });
  }

  route(options: PickOptions): Route {
    const now = this.#clock.monotonic();
    const attempt = this.#begin(options, NONE, now);
    if (typeof attempt === 'string') {
      this.#counters.refusals[attempt]++;
      if (attempt === 'no-instances') throw noInstances(this.service, options.tag);
      throw circuitOpen(this.service, Math.max(0, this.#circuit!.opensAgainAt - now));
    }
    this.#budget.deposit(now);
    return new BalancedRoute(this, options, attempt);
  }

  /** Begins another attempt, unless there is no other instance, the circuit is open or the budget is spent. */
  retry(options: PickOptions, tried: readonly string[], isBudgeted: boolean): Attempt | undefined {
    const now = this.#clock.monotonic();
    if (isBudgeted && this.#budget.balance(now) < 1) return undefined;
    const attempt = this.#begin(options, tried, now);
    if (typeof attempt === 'string') return undefined;
    if (isBudgeted) this.#budget.withdraw(now);
    this.#counters.retries++;
    return attempt;
  }

  end({ target, beganAt, circuit, ticket }: Attempt, outcome: AttemptOutcome): void {
    const now = this.#clock.monotonic();
    this.pool.end(target, RESULTS[outcome], beganAt, now);
    this.#counters.record(outcome, now - beganAt);
    // The crash of one busy instance fails many requests in a row, and must not cut off the others.
    if (RESULTS[outcome] === undefined) circuit?.cancel(ticket);
    else circuit?.record(ticket, this.pool.size > 0 && this.pool.isAllFailing, 0, now);
  }

  #begin(options: PickOptions, tried: readonly string[], now: Instant): Attempt | 'no-instances' | 'circuit-open' {
    const target = this.pool.pick(options, tried, now);
    if (target === undefined) return 'no-instances';
    const circuit = this.#circuit;
    const ticket = circuit?.admit(now) ?? 0;
    if (ticket === REFUSED) return 'circuit-open';
    this.pool.begin(target, now);
    return { target, beganAt: now, circuit, ticket, outcome: undefined };
  }
}

class BalancedRoute implements Route {
  static {
    checkCalls(BalancedRoute, boundary<Route>('route', { settle: throws(ANY), retry: throws(ANY) }));
  }

  readonly #balancer: Balancer;
  readonly #options: PickOptions;
  #attempt: Attempt;
  #tried = NONE;
  /** Retries of a request that may have reached an instance. */
  #repeats = 0;

  constructor(balancer: Balancer, options: PickOptions, attempt: Attempt) {
    this.#balancer = balancer;
    this.#options = options;
    this.#attempt = attempt;
  }

  get service(): string {
    return this.#balancer.service;
  }

  get instance(): ListedInstance {
    return this.#attempt.target.instance;
  }

  get authority(): string {
    return this.#attempt.target.authority;
  }

  settle(outcome: AttemptOutcome): void {
    if (this.#attempt.outcome !== undefined) return;
    this.#attempt.outcome = outcome;
    this.#balancer.end(this.#attempt, outcome);
  }

  retry(idempotent: boolean): boolean {
    const { outcome } = this.#attempt;
    const isFault = outcome === 'no-response' || outcome === 'unavailable';
    const isRepeat = isFault || outcome === 'connection-closed';
    const isAllowed = isRepeat
      ? idempotent && this.#repeats < this.#balancer.settings.retries
      : outcome === 'not-connected' && this.#tried.length + 1 < ATTEMPTS_WITHOUT_CONNECTION_MAX;
    if (!isAllowed) return false;
    // An instance that has only closed a connection may be picked again.
    const tried = outcome === 'connection-closed' ? this.#tried : [...this.#tried, this.authority];
    // A refused or closed connection puts no load on the service, so it does not spend the retry budget.
    const next = this.#balancer.retry(this.#options, tried, isFault);
    if (next === undefined) return false;
    this.#attempt = next;
    this.#tried = tried;
    if (isRepeat) this.#repeats++;
    return true;
  }
}

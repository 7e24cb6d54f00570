import { Instant } from '@quorate/patterns/base';
import {
  Endpoints,
  NO_SLOT,
  type OutlierCause,
  OutlierDetector,
  type OutlierEffect,
  PeakEwma,
  type RequestResult,
  TwoChoices,
} from '@quorate/patterns/discovery';
import { failedResponse, isAbort, isTransientStatus, statusOf } from '@quorate/patterns/resilience';
import { channelOf, type OnEvent } from '../platform/events.ts';
import { callable, checkFunction, checkOptions, count, positive, type Rules, runtime } from '../platform/options.ts';
import { type Runtime, type RuntimeOptions, runtimeOf } from '../platform/runtime.ts';

/** Options of {@link balance}. */
export interface BalanceOptions<E> extends RuntimeOptions {
  /** Returns the relative capacity of an endpoint. Default 1 for every endpoint. */
  readonly weightOf?: ((endpoint: E) => number) | undefined;
  /**
   * Decides whether a resolved value counts as a failure of the endpoint. By default, a `Response` with status 408,
   * 429, or 500 and above does. A rejection always counts, unless it is an abort or carries another HTTP status.
   */
  readonly isFailure?: ((answer: unknown) => boolean) | undefined;
  /** Number of consecutive failures after which an endpoint is ejected. Default 5. */
  readonly failuresMax?: number | undefined;
  /**
   * Duration of the first ejection, in milliseconds. The n-th consecutive ejection lasts n times as long, up to ten
   * times. Default 30,000.
   */
  readonly outMs?: number | undefined;
  /** Listener for ejections and restorations. None by default. */
  readonly onEvent?: OnEvent<BalanceEvent<E>> | undefined;
}

/** Reports that an endpoint was ejected (`taken-out`) or restored (`taken-in`). */
export type BalanceEvent<E> =
  | { readonly kind: 'taken-out'; readonly endpoint: E; readonly cause: OutlierCause; readonly forMs: number }
  | { readonly kind: 'taken-in'; readonly endpoint: E };

/** A client-side load balancer. */
export interface Balance<E> {
  /** Runs `call` with the chosen endpoint. A failure is not retried; wrap this in `retry` to try another endpoint. */
  <T>(call: (endpoint: E) => PromiseLike<T> | T): Promise<T>;
  /** All endpoints, including ejected ones. */
  readonly endpoints: readonly E[];
  /** The endpoints that are currently ejected. Empty while more than half are unhealthy, because all are used then. */
  readonly out: readonly E[];
  /** Adds an endpoint, or updates its weight. */
  add(endpoint: E): void;
  /** Removes an endpoint. Its calls in flight continue. */
  remove(endpoint: E): void;
}

const RULES: Rules<BalanceOptions<unknown>> = {
  env: runtime,
  weightOf: callable,
  isFailure: callable,
  failuresMax: count,
  outMs: positive,
  onEvent: callable,
};

/** Latency penalty for a failed call. Without it, an endpoint that fails immediately would appear to be the fastest. */
const FAILURE_MS = 1_000;
const ENDPOINTS_MAX = 1_024;
/**
 * At most half of the endpoints are ejected, so that a fault in the caller or a shared dependency cannot eject them
 * all.
 */
const OUT_MAX_PERCENT = 50;

/**
 * Creates a client-side load balancer. For each call it picks two endpoints at random and uses the one with the lower
 * expected latency. An endpoint that fails repeatedly is ejected for a while.
 *
 * An endpoint can be any value, such as a URL, a client or a connection pool. There can be up to 1,024.
 *
 * @example
 * const servers = balance(['http://10.0.0.1', 'http://10.0.0.2']);
 * const response = await servers((server) => fetch(`${server}/stock`));
 */
export function balance<E>(endpoints: readonly E[], options: BalanceOptions<E> = {}): Balance<E> {
  if (!Array.isArray(endpoints)) throw new TypeError('balance: endpoints must be an array');
  checkOptions('balance', options, RULES as Rules<BalanceOptions<E>>);
  const balancer = new Balancer(options);
  for (const endpoint of endpoints) balancer.add(endpoint);
  const run = <T>(call: (endpoint: E) => PromiseLike<T> | T): Promise<T> => {
    checkFunction('balance', 'call', call);
    return balancer.run(call);
  };
  return Object.defineProperties(run, {
    endpoints: { get: () => balancer.endpoints },
    out: { get: () => balancer.out },
    add: { value: (endpoint: E) => balancer.add(endpoint) },
    remove: { value: (endpoint: E) => balancer.remove(endpoint) },
  }) as Balance<E>;
}

class Balancer<E> {
  readonly #env: Runtime;
  readonly #weightOf: (endpoint: E) => number;
  readonly #isFailure: (answer: unknown) => boolean;
  readonly #events: ReturnType<typeof channelOf<BalanceEvent<E>>>;
  readonly #slots: Endpoints = new Endpoints({ endpointsMax: ENDPOINTS_MAX });
  readonly #times: PeakEwma = new PeakEwma(this.#slots);
  readonly #choices: TwoChoices;
  readonly #outliers: OutlierDetector;
  /** Maps between endpoints and the string ids that the balancing algorithms use. */
  readonly #byName = new Map<string, E>();
  readonly #names = new Map<E, string>();
  #lastName = 0;

  constructor(options: BalanceOptions<E>) {
    this.#env = runtimeOf(options);
    this.#weightOf = options.weightOf ?? (() => 1);
    const { wall } = this.#env.clock;
    this.#isFailure = options.isFailure ?? ((answer) => failedResponse(answer, wall) !== undefined);
    this.#events = channelOf(options.onEvent);
    const { failuresMax = 5, outMs = 30_000 } = options;
    const stream = this.#env.random.stream('balance');
    const random = (): number => stream.float();
    this.#choices = new TwoChoices(random, { endpoints: this.#slots, metric: this.#times });
    this.#outliers = new OutlierDetector(random, ENDPOINTS_MAX, this.#env.clock.monotonic(), {
      consecutive5xx: failuresMax,
      baseEjectionMs: outMs,
      maxEjectionMs: 10 * outMs,
      intervalMs: Math.min(10_000, outMs),
      maxEjectionPercent: OUT_MAX_PERCENT,
    });
  }

  get endpoints(): E[] {
    return [...this.#names.keys()];
  }

  get out(): E[] {
    this.#restoreExpired(this.#env.clock.monotonic());
    if (this.#slots.isPanicking) return [];
    return [...this.#names].flatMap(([endpoint, name]) =>
      this.#outliers.isEjected(this.#slots.slotOf(name)) ? [endpoint] : [],
    );
  }

  add(endpoint: E): void {
    const weight = this.#weightOf(endpoint);
    if (!(weight > 0)) throw new TypeError(`balance: weightOf must return a number > 0, not ${weight}`);
    const known = this.#names.get(endpoint);
    const name = known ?? `${++this.#lastName}`;
    const slot = this.#slots.add({ id: name, weight }, this.#env.clock.monotonic());
    if (slot === NO_SLOT) throw new RangeError(`balance: cannot add more than ${ENDPOINTS_MAX} endpoints`);
    if (known !== undefined) return;
    this.#names.set(endpoint, name);
    this.#byName.set(name, endpoint);
    this.#outliers.add(slot);
  }

  remove(endpoint: E): void {
    const name = this.#names.get(endpoint);
    if (name === undefined) return;
    this.#outliers.remove(this.#slots.slotOf(name));
    this.#slots.remove(name);
    this.#names.delete(endpoint);
    this.#byName.delete(name);
  }

  async run<T>(call: (endpoint: E) => PromiseLike<T> | T): Promise<T> {
    const beganAt = this.#env.clock.monotonic();
    this.#restoreExpired(beganAt);
    const slot = this.#choices.pick(beganAt);
    if (slot === NO_SLOT) throw new Error('balance: there are no endpoints; call add() first');
    const endpoint = this.#byName.get(this.#slots.idOf(slot))!;
    this.#times.begin(slot, beganAt);
    try {
      const answer = await call(endpoint);
      this.#ended(slot, beganAt, this.#isFailure(answer) ? 'server-error' : 'success');
      return answer;
    } catch (error) {
      if (isAbort(error)) this.#aborted(slot, beganAt);
      else this.#ended(slot, beganAt, isClientError(error) ? 'success' : 'local-failure');
      throw error;
    }
  }

  /** Restores the endpoints whose ejection has expired. */
  #restoreExpired(now: Instant): void {
    if (now >= this.#outliers.deadline) this.#judge((out) => this.#outliers.tick(now, out));
  }

  #ended(slot: number, beganAt: Instant, result: RequestResult): void {
    const now = this.#env.clock.monotonic();
    this.#times.end(slot, result === 'success' ? beganAt : Instant.add(beganAt, -FAILURE_MS), now);
    this.#judge((out) => this.#outliers.record(slot, result, now, out));
  }

  /** Records an aborted call. Its duration counts as a latency sample only if it already exceeded the estimate. */
  #aborted(slot: number, beganAt: Instant): void {
    const now = this.#env.clock.monotonic();
    if (now - beganAt >= this.#times.costMs(slot, now)) this.#times.end(slot, beganAt, now);
    else this.#slots.end(slot);
  }

  #judge(step: (out: OutlierEffect[]) => void): void {
    const effects: OutlierEffect[] = [];
    step(effects);
    for (const effect of effects) {
      if (effect.kind === 'spared') continue;
      const isOut = effect.kind === 'eject';
      this.#slots.setEjected(effect.slot, isOut);
      const endpoint = this.#byName.get(this.#slots.idOf(effect.slot))!;
      if (isOut) this.#events?.publish({ kind: 'taken-out', endpoint, cause: effect.cause, forMs: effect.forMs });
      else this.#events?.publish({ kind: 'taken-in', endpoint });
    }
  }
}

/** Whether a thrown error carries a status such as 404, which is a problem of the request and not of the endpoint. */
function isClientError(error: unknown): boolean {
  const status = statusOf(error);
  return status !== undefined && status < 500 && !isTransientStatus(status);
}

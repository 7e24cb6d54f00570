import type { Backend, Quota, RateLimitStore, TokenBucket } from '../../ports/backend.ts';
import { EngineError, invalid, shown } from '../../runtime/errors/engine-error.ts';
import { checkAbove, checkFrom, clampDuration } from '../../runtime/validation/arguments.ts';
import type { RateLimiterOptions } from './options.ts';

/** An exact sliding window stores the time of each call, so larger quotas are counted in buckets. */
export const EXACT_MAX = 10_000;
/** Sums of two such amounts are exact in a double, and fit into a `RateLimit` header. */
const QUOTA_MAX = 1e14;

/** The validated parameters of a limit: a token bucket or a sliding window. */
export class Policy {
  readonly store: RateLimitStore;
  readonly rule: TokenBucket | Quota;
  /** The largest amount that is available at once. */
  readonly capacity: number;
  /** Undefined for a sliding window. */
  readonly perSecond: number | undefined;
  /** Equal for equal parameters. */
  readonly id: string;

  constructor(backend: Backend<unknown>, options: RateLimiterOptions) {
    this.rule = ruleOf(backend, options);
    this.store = backend.meters!;
    this.capacity = 'max' in this.rule ? this.rule.max : this.rule.burst;
    this.perSecond = options.perSecond;
    this.id = `${this.capacity} ${options.perSecond} ${options.windowMs}`;
  }

  /** The minimum time in which an exhausted limit regains `amount`. */
  refillMs(amount: number): number {
    const { rule } = this;
    return 'max' in rule ? Math.floor(amount / rule.max) * rule.windowMs : (amount / rule.perSecond) * 1000;
  }

  checkAmount(amount: number): number {
    if (checkFrom('amount', amount, 0) > this.capacity)
      throw invalid(
        `amount must be at most ${this.capacity}, the capacity of the limit, not ${amount}: split the work, or raise the limit`,
      );
    if (this.perSecond === undefined && !Number.isInteger(amount))
      throw invalid(`amount must be an integer for a limit with max, not ${amount}: round it up`);
    return amount;
  }
}

function ruleOf({ name, meters }: Backend<unknown>, options: RateLimiterOptions): TokenBucket | Quota {
  const { perSecond, burst, max, windowMs } = options ?? {};
  if ((perSecond === undefined) === (max === undefined) || (max === undefined) !== (windowMs === undefined))
    throw invalid('a limit needs either perSecond, or both max and windowMs');
  if (meters === undefined)
    throw new EngineError('unsupported', `${name} does not support rate limits: use another backend for this limit`);
  if (perSecond !== undefined) {
    checkAbove('perSecond', perSecond, 0);
    return { perSecond, burst: checkAbove('burst', burst ?? Math.max(1, Math.floor(perSecond)), 0) };
  }
  if (burst !== undefined)
    throw invalid('burst applies only to perSecond: with max, the whole quota can be used at once');
  if (!Number.isInteger(max) || max! < 1 || max! > QUOTA_MAX)
    throw invalid(`max must be an integer from 1 to ${QUOTA_MAX}, not ${shown(max)}`);
  return { max: max!, windowMs: clampDuration(checkAbove('windowMs', windowMs!, 0)) };
}

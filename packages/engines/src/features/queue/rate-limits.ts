/** The rate limits of a worker. They are counted in the backend, after a job has been claimed. */
import { reasonOf } from '@quorate/patterns/base';
import type { Quota } from '../../ports/backend.ts';
import { QUEUE_LIMIT_PREFIX } from '../../ports/queue-store.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { fingerprintOf } from '../../runtime/fingerprint.ts';
import { REQUEST_TIMEOUT_MS } from '../../runtime/intercept.ts';
import { EarlierCounts } from '../rate-limit/earlier-counts.ts';
import { withNumbers } from '../rate-limit/keys.ts';
import type { WorkSettings } from './options.ts';

/** How long a job is put off if its rate limit cannot be checked. */
const UNCHECKED_DELAY_MS = 1000;

/**
 * Returns the values of the limits that apply across all workers of a queue, so that two workers' settings can be
 * compared.
 */
export const sharedLimitsOf = ({ queueRateLimit, keyRateLimit, queueConcurrentMax }: WorkSettings): unknown[] => [
  ...[queueRateLimit, keyRateLimit].flatMap((quota) => [quota?.max, quota?.windowMs]),
  queueConcurrentMax,
];

export class RateLimits {
  /** The monotonic time until which the worker neither claims nor starts jobs, because `queueRateLimit` is used up. */
  resumesAt: number = Number.NEGATIVE_INFINITY;
  /**
   * The most jobs to claim at once. It drops to 1 when the queue's rate limit refuses a job, and grows with each job
   * that is admitted, so that few jobs are claimed only to be released.
   */
  claimMax: number;
  readonly #context: Context<unknown>;
  readonly #queue: string;
  readonly #settings: WorkSettings;

  constructor(context: Context<unknown>, queue: string, settings: WorkSettings) {
    this.#context = context;
    this.#queue = queue;
    this.#settings = settings;
    this.claimMax = settings.queueRateLimit?.max ?? Number.POSITIVE_INFINITY;
  }

  appliesTo(key: string | undefined): boolean {
    const { queueRateLimit, keyRateLimit } = this.#settings;
    return queueRateLimit !== undefined || (keyRateLimit !== undefined && key !== undefined);
  }

  /**
   * Counts one job against the rate limits. Returns undefined if the job may start, and otherwise the delay with which
   * the worker should release it. If `queueRateLimit` is used up, the delay is 0, which returns the job to the front of
   * the queue. If `keyRateLimit` is used up, the delay lasts until that limit allows another attempt. The job keeps its
   * key's slot meanwhile, so later jobs of that key are not claimed in vain.
   */
  async refusal(key: string | undefined): Promise<number | undefined> {
    const { queueRateLimit, keyRateLimit } = this.#settings;
    const { clock } = this.#context.env;
    if (queueRateLimit !== undefined) {
      if (clock.monotonic() < this.resumesAt) return 0;
      const waitMs = await this.#consume('queueRateLimit', `all/${fingerprintOf([this.#queue])}`, queueRateLimit);
      this.claimMax = waitMs > 0 ? 1 : Math.min(this.claimMax + 1, queueRateLimit.max);
      if (waitMs > 0) {
        this.resumesAt = clock.monotonic() + waitMs;
        return 0;
      }
    }
    if (keyRateLimit === undefined || key === undefined) return undefined;
    return (await this.#consume('keyRateLimit', fingerprintOf([this.#queue, key]), keyRateLimit)) || undefined;
  }

  /**
   * Counts one attempt against the rate limit `quota`, and returns 0. If the limit is used up or cannot be checked, it
   * returns the number of milliseconds to wait instead.
   */
  async #consume(option: string, name: string, quota: Quota): Promise<number> {
    const { env, backend, warnings } = this.#context;
    const base = QUEUE_LIMIT_PREFIX + name;
    const counterOf = (numbers: Quota | undefined) => ({
      name: numbers === undefined ? base : withNumbers(base, numbers),
      isBucketed: false,
    });
    const counted = { limit: `${QUEUE_LIMIT_PREFIX}${option}/${this.#queue}`, quota, counterOf };
    // With one timeout for all requests, slow reads could be followed by a count for a job that was already put off.
    const timed = <T>(request: () => Promise<T>): Promise<T> =>
      withTimeout(env, REQUEST_TIMEOUT_MS, `rate limit of queue ${this.#queue}`, request);
    const count = (left: Quota) => timed(() => backend.meters!.consumeWithin(withNumbers(base, quota), 1, left));
    try {
      return (await this.#context.state(EarlierCounts).consume(counted, 1, count, timed)).waitMs;
    } catch (error) {
      const message = `queue ${this.#queue} cannot check its ${option}, so jobs are put off: ${reasonOf(error)}`;
      warnings.once('QUORATE_QUEUE', message, { key: `rate limit ${this.#queue}` });
      return UNCHECKED_DELAY_MS;
    }
  }
}

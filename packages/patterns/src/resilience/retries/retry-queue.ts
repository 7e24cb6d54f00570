/**
 * A queue for work that must eventually succeed. Items are retried with backoff and bounded concurrency, and are
 * dead-lettered after `attemptsMax` failures. Unlike with `Retry`, no caller waits for the result.
 *
 *     add -> due --attempt--> running --succeeded--> (removed)
 *             ^                  | failed
 *             +---- delayed <----+--- attempts exhausted ---> dead (removed)
 *
 * Every state change is an input or an effect, so the caller can persist items. Items run in order of due time, so
 * failures reorder them. To preserve order, use one queue per key with `runningMax` 1 and no delay.
 *
 * Set `attemptMaxMs` if a result can be lost; otherwise the item occupies its slot forever. A late result is identified
 * by its `attempt`.
 *
 * Pure: no clock, no timers. O(log n).
 */
import { Instant } from '../../base/index.ts';
import { expectAbove, expectAtLeast, expectTime } from '../../base/numbers.ts';
import { DeadlineHeap, type Due } from '../../leases/deadline-heap.ts';
import { ResilienceError } from '../resilience-error.ts';
import type { RandomNumber } from '../world.ts';
import { Backoff, type BackoffOptions } from './backoff.ts';

export interface RetryQueueOptions {
  /** Maximum number of waiting, running and delayed items. Default 10,000. */
  readonly itemsMax?: number;
  /** Maximum number of concurrent attempts. Default 1. */
  readonly runningMax?: number;
  /** Attempts before an item is dead-lettered. Default 10. */
  readonly attemptsMax?: number;
  /** An attempt fails with `timed-out` after this long. Default: no timeout. */
  readonly attemptMaxMs?: number;
  readonly backoff?: BackoffOptions;
}

export type RetryQueueInput<T> =
  /** `id` must not be in the queue. `attempts` is the number of earlier attempts of a restored item; default 0. */
  | { readonly kind: 'add'; readonly id: string; readonly item: T; readonly attempts?: number }
  /**
   * `attempt` is the number from the effect; default: the running attempt. A late success of an earlier attempt also
   * completes the item.
   */
  | { readonly kind: 'succeeded'; readonly id: string; readonly attempt?: number }
  /**
   * `isFinal` means that no retry can succeed. The input is ignored if `attempt` is set and is not the running attempt.
   */
  | {
      readonly kind: 'failed';
      readonly id: string;
      readonly error: unknown;
      readonly isFinal?: boolean;
      readonly attempt?: number;
    }
  | { readonly kind: 'tick' };

export type RetryQueueEffect<T> =
  | { readonly kind: 'attempt'; readonly id: string; readonly item: T; readonly attempt: number }
  | { readonly kind: 'delayed'; readonly id: string; readonly attempts: number; readonly delayMs: number }
  | { readonly kind: 'dead'; readonly id: string; readonly item: T; readonly attempts: number; readonly error: unknown }
  /** The item was not added, because the queue is full or already contains the id. */
  | { readonly kind: 'refused'; readonly id: string; readonly item: T; readonly why: 'full' | 'duplicate' };

interface Queued<T> extends Due {
  readonly id: string;
  readonly item: T;
  attempts: number;
  delayMs: number;
  isRunning: boolean;
  /** The timeout of the running attempt. */
  limit: Limit<T> | undefined;
}

interface Limit<T> extends Due {
  readonly queued: Queued<T>;
}

/**
 * A queue that retries items with backoff until they succeed or are dead-lettered.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/engines/src/features/queue/worker/worker.ts.
 */
export class RetryQueue<T> {
  readonly #random: RandomNumber;
  readonly #backoff: Backoff;
  readonly #itemsMax: number;
  readonly #runningMax: number;
  readonly #attemptsMax: number;
  readonly #items = new Map<string, Queued<T>>();
  readonly #waiting = new DeadlineHeap<Queued<T>>();
  readonly #attemptMaxMs: number;
  readonly #limits = new DeadlineHeap<Limit<T>>();
  #running = 0;

  constructor(random: RandomNumber, options: RetryQueueOptions = {}) {
    this.#random = random;
    this.#backoff = new Backoff(options.backoff);
    this.#itemsMax = options.itemsMax ?? 10_000;
    this.#runningMax = options.runningMax ?? 1;
    this.#attemptsMax = options.attemptsMax ?? 10;
    this.#attemptMaxMs = options.attemptMaxMs ?? Number.POSITIVE_INFINITY;
    expectAtLeast('itemsMax', this.#itemsMax, 1);
    expectAtLeast('runningMax', this.#runningMax, 1);
    expectAtLeast('attemptsMax', this.#attemptsMax, 1);
    expectAbove('attemptMaxMs', this.#attemptMaxMs, 0);
  }

  get size(): number {
    return this.#items.size;
  }

  get running(): number {
    return this.#running;
  }

  /** When to send the next `tick`. Undefined if no item can start and no attempt can time out. */
  get deadline(): Instant | undefined {
    const next = this.#running >= this.#runningMax ? undefined : this.#waiting.earliest?.dueAt;
    const limit = this.#limits.earliest?.dueAt;
    if (next === undefined && limit === undefined) return undefined;
    return Instant.of(Math.min(next ?? Number.POSITIVE_INFINITY, limit ?? Number.POSITIVE_INFINITY));
  }

  step(input: RetryQueueInput<T>, now: Instant, out: RetryQueueEffect<T>[]): void {
    expectTime(now);
    switch (input.kind) {
      case 'add':
        this.#add(input.id, input.item, input.attempts ?? 0, now, out);
        break;
      case 'succeeded':
        this.#succeeded(input.id, input.attempt);
        break;
      case 'failed':
        this.#failed(input.id, input.attempt, input.error, input.isFinal === true, now, out);
        break;
      case 'tick':
        break;
    }
    this.#giveUp(now, out);
    this.#run(now, out);
  }

  #add(id: string, item: T, attempts: number, now: Instant, out: RetryQueueEffect<T>[]): void {
    expectAtLeast('attempts', attempts, 0);
    const why = this.#items.has(id) ? 'duplicate' : this.#items.size >= this.#itemsMax ? 'full' : undefined;
    if (why !== undefined) {
      out.push({ kind: 'refused', id, item, why });
      return;
    }
    const queued: Queued<T> = {
      id,
      item,
      attempts,
      delayMs: 0,
      isRunning: false,
      limit: undefined,
      dueAt: now,
      gone: false,
    };
    this.#items.set(id, queued);
    this.#waiting.add(queued);
  }

  /** Removes and returns the item if it is running. */
  #take(id: string): Queued<T> | undefined {
    const queued = this.#items.get(id);
    if (queued === undefined || !queued.isRunning) return undefined;
    this.#items.delete(id);
    this.#running -= 1;
    if (queued.limit !== undefined) this.#limits.remove(queued.limit);
    queued.limit = undefined;
    return queued;
  }

  #succeeded(id: string, attempt: number | undefined): void {
    if (this.#take(id) !== undefined || attempt === undefined) return;
    const queued = this.#items.get(id);
    if (queued === undefined || attempt > queued.attempts) return;
    this.#items.delete(id);
    this.#waiting.remove(queued);
  }

  #giveUp(now: Instant, out: RetryQueueEffect<T>[]): void {
    for (
      let { earliest } = this.#limits;
      earliest !== undefined && earliest.dueAt <= now;
      { earliest } = this.#limits
    ) {
      const { id, attempts } = earliest.queued;
      const error = ResilienceError.of('timed-out', `${id}: no answer within ${this.#attemptMaxMs} ms`);
      this.#failed(id, attempts, error, false, now, out);
    }
  }

  #failed(
    id: string,
    attempt: number | undefined,
    error: unknown,
    isFinal: boolean,
    now: Instant,
    out: RetryQueueEffect<T>[],
  ): void {
    if (attempt !== undefined && attempt !== this.#items.get(id)?.attempts) return;
    const queued = this.#take(id);
    if (queued === undefined) return;
    const { item, attempts } = queued;
    if (isFinal || attempts >= this.#attemptsMax) {
      out.push({ kind: 'dead', id, item, attempts, error });
      return;
    }
    const delayMs = this.#backoff.delayMs(attempts, queued.delayMs, this.#random);
    queued.isRunning = false;
    queued.delayMs = delayMs;
    queued.dueAt = now + delayMs;
    this.#items.set(id, queued);
    this.#waiting.add(queued);
    out.push({ kind: 'delayed', id, attempts, delayMs });
  }

  #run(now: Instant, out: RetryQueueEffect<T>[]): void {
    while (this.#running < this.#runningMax) {
      const { earliest } = this.#waiting;
      if (earliest === undefined || earliest.dueAt > now) return;
      this.#waiting.take();
      earliest.isRunning = true;
      earliest.attempts += 1;
      this.#running += 1;
      if (this.#attemptMaxMs !== Number.POSITIVE_INFINITY) {
        earliest.limit = { queued: earliest, dueAt: now + this.#attemptMaxMs, gone: false };
        this.#limits.add(earliest.limit);
      }
      out.push({ kind: 'attempt', id: earliest.id, item: earliest.item, attempt: earliest.attempts });
    }
  }
}

/**
 * Limits outgoing calls per second. Excess calls wait in FIFO order for up to `waitMaxMs`, or fail immediately with
 * `rate-limited` and the time until the next token.
 *
 * Use it to respect a quota. To prevent overload, limit concurrency instead: a fixed rate is too high once the service
 * slows down.
 *
 * A token is consumed when a call starts, not when it is queued. Cancelled waiters therefore cost nothing. After the
 * event loop was blocked, waiters are still released at the configured rate and may wait longer than predicted.
 */
import { Instant } from '../../base/index.ts';
import { expectAtLeast } from '../../base/numbers.ts';
import { captureResume, type Resume } from '../async-context.ts';
import { type Call, type CancelListener, type Policy, type Sink, type Stage, startLater } from '../call.ts';
import type { EventChannel, PolicyOptions } from '../events.ts';
import { RecoverableTimer } from '../recoverable-timer.ts';
import { ResilienceError } from '../resilience-error.ts';
import { SteadyTime } from '../steady-time.ts';
import type { Time } from '../world.ts';
import { NEVER, TokenBucket, type TokenBucketOptions } from './token-bucket.ts';

export interface RateLimitOptions extends PolicyOptions, TokenBucketOptions {
  /**
   * Maximum time a call waits for a token. This bounds the queue to rate · wait calls. Default 0 (reject immediately).
   */
  readonly waitMaxMs?: number;
}

/** Tolerance for floating-point error in fractional tokens. */
const ROUNDING_MS = 1e-3;

/** A policy that limits calls per second with a token bucket. */
export class RateLimit implements Policy {
  readonly endsWithAttempts = true;
  readonly #time: SteadyTime;
  readonly #bucket: TokenBucket;
  readonly #msPerToken: number;
  readonly #waitMaxMs: number;
  readonly #name: string;
  readonly #events: EventChannel | undefined;
  /** In order of arrival. */
  readonly #waiting = new Set<WaitingCall>();
  readonly #timer = new RecoverableTimer();

  constructor(time: Time, options: RateLimitOptions) {
    this.#bucket = new TokenBucket(options);
    // With a burst below 1, no call could ever start.
    expectAtLeast('burst', options.burst, 1);
    this.#time = new SteadyTime(time);
    this.#msPerToken = 1000 / options.ratePerSecond;
    this.#waitMaxMs = options.waitMaxMs ?? 0;
    expectAtLeast('waitMaxMs', this.#waitMaxMs, 0);
    this.#name = options.name ?? 'rate limit';
    this.#events = options.events;
  }

  bind(next: Stage): Stage {
    return {
      start: (call, sink) => {
        if (call.isCancelled) return sink.fail(call.reason);
        const now = this.#time.now();
        // New calls must not overtake queued ones.
        if (this.#waiting.size === 0 && this.#bucket.take(1, now)) return next.start(call, sink);
        // Check the timer even if this call is rejected: with a lost timer, the queue would block all calls forever.
        if (this.#timer.mayBeLost(now, this.#time.epoch)) this.#set(now);
        const firstMs = this.#bucket.waitMs(1, now);
        const waitMs = this.#waiting.size === 0 ? firstMs : firstMs + this.#waiting.size * this.#msPerToken;
        if (waitMs > this.#waitMaxMs || waitMs === NEVER) return this.#refuse(sink, waitMs);
        this.#waiting.add(new WaitingCall(this, call, sink, next));
        this.#arm(now);
      },
    };
  }

  /** Internal: removes a cancelled call from the queue. */
  giveUp(waiting: WaitingCall): void {
    this.#waiting.delete(waiting);
    if (this.#waiting.size > 0) return;
    this.#timer.stop();
  }

  #refuse(sink: Sink, waitMs: number): void {
    if (this.#events?.hasSubscribers === true)
      this.#events.publish({ kind: 'refused', policy: this.#name, code: 'rate-limited' });
    const when =
      waitMs === NEVER
        ? 'rate limit exceeded and no token will ever be available'
        : `rate limit exceeded; retry in ${Math.ceil(waitMs)} ms`;
    sink.fail(ResilienceError.of('rate-limited', `${this.#name}: ${when}`, waitMs));
  }

  /** Arms one timer for the head of the queue. */
  #arm(now: Instant): void {
    if (!this.#timer.isSet && this.#waiting.size > 0) this.#set(now);
  }

  #set(now: Instant): void {
    const waitMs = this.#bucket.waitMs(1, now);
    const dueAt = Instant.add(now, waitMs);
    this.#timer.set(
      now,
      dueAt,
      this.#time.epoch,
      (fire) => this.#time.after(waitMs, fire),
      () => this.#serve(dueAt),
    );
  }

  #serve(dueAt: Instant): void {
    const now = this.#time.now();
    // The first waiter's token is due at `dueAt`, even if a coarse clock has not reached that time yet.
    let aheadMs = Math.max(0, dueAt - now);
    for (const first of this.#waiting) {
      if (this.#bucket.reserve(1, now, aheadMs + ROUNDING_MS) === NEVER) break;
      aheadMs = 0;
      this.#waiting.delete(first);
      first.leave();
    }
    this.#arm(now);
  }
}

const start = (waiting: WaitingCall): void => waiting.start();

class WaitingCall implements CancelListener {
  readonly #limit: RateLimit;
  readonly #call: Call;
  readonly #sink: Sink;
  readonly #next: Stage;
  readonly #resume: Resume<WaitingCall> = captureResume(start);

  constructor(limit: RateLimit, call: Call, sink: Sink, next: Stage) {
    this.#limit = limit;
    this.#call = call;
    this.#sink = sink;
    this.#next = next;
    call.listen(this);
  }

  leave(): void {
    this.#call.ignore(this);
    this.#resume(this);
  }

  start(): void {
    startLater(this.#next, this.#call, this.#sink);
  }

  cancelled(reason: unknown): void {
    this.#limit.giveUp(this);
    this.#sink.fail(reason);
  }
}

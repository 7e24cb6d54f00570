/** Notifies a waiter when a lease has been handed to it, over a connection that listens for such messages. */
import { reasonOf } from '@quorate/patterns/base';
import { LruMap } from '@quorate/patterns/resilience';
import { type MergeDetails, Notifier } from '../../../runtime/async/notifier.ts';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { Warnings } from '../../../runtime/warnings.ts';

/**
 * Starts listening, and calls `notify` with each attempt that is next. Calls `ended` when no more messages will
 * arrive, for example because the connection broke. It is called again after that, and after a rejection.
 */
export type Subscribe = (notify: (attempt: string) => void, ended: () => void) => Promise<unknown>;

/** A notified waiter must accept the lease within this time. After that, any process can acquire it. */
export const HANDOVER_MS = 250;
/** Subscribed waiters still poll at this interval, because a message may be lost or the first waiter may be dead. */
export const HANDOVER_MISSED_MS = 500;
/** A waiter that receives no notifications must poll at least once per handover. */
const UNNOTIFIED_POLL_MS = 0.6 * HANDOVER_MS;

/** This many recent messages are kept for waiters that start listening a moment late. */
const EARLY_MAX = 1000;

/** The minimum time between two attempts to subscribe after a failure. Each attempt may be a login. */
const RETRY_MS = 500;
const FAILURES_BEFORE_WARNING = 20;

export interface SubscriptionOptions {
  /** Enables the delay after a failure. Without it, every waiter makes its own attempt. */
  readonly clock?: EngineEnv['clock'];
  /** Receives a warning if subscribing keeps failing. Defaults to the process. */
  readonly warnings?: Pick<Warnings, 'emit'>;
}

export class ReleaseSubscription {
  readonly #notifier = new Notifier<string>();
  readonly #subscribe: Subscribe;
  readonly #clock: EngineEnv['clock'] | undefined;
  readonly #warnings: Pick<Warnings, 'emit'>;
  readonly #early = new LruMap<true>(EARLY_MAX);
  #subscribed: Promise<unknown> | undefined;
  #isLive = false;
  #received = 0;
  #hasMissedHandover = false;
  #consecutiveFailures = 0;
  #lastFailure: { readonly error: unknown; readonly at: number } | undefined;

  constructor(subscribe: Subscribe, { clock, warnings = new Warnings() }: SubscriptionOptions = {}) {
    this.#subscribe = subscribe;
    this.#clock = clock;
    this.#warnings = warnings;
  }

  /** Whether a waiter that is refused from now on will be notified, as far as is known. */
  get isLive(): boolean {
    return this.#isLive;
  }

  /** The number of messages that have arrived. */
  get received(): number {
    return this.#received;
  }

  /** The longest time between two polls of a waiter. */
  get pauseMaxMs(): number {
    return this.#hasMissedHandover ? UNNOTIFIED_POLL_MS : HANDOVER_MISSED_MS;
  }

  /** Reports that a waiter has lost its queue position. The connection may be dead, or lead through a pooler. */
  missed(): void {
    this.#hasMissedHandover = true;
  }

  /** Makes the next waiter subscribe again, with the same `notify` function. */
  resubscribe(): void {
    this.#subscribed = undefined;
  }

  /** Subscribes, unless an earlier call has done so and that subscription has not ended. */
  async start(): Promise<void> {
    const failure = this.#lastFailure;
    if (failure !== undefined && this.#clock!.monotonic() - failure.at < RETRY_MS) throw failure.error;
    this.#subscribed ??= this.#begin();
    await this.#subscribed;
  }

  /** Yields whenever `attempt` is next. Ends with the subscription. */
  of(attempt: string, signal: AbortSignal): AsyncGenerator<void, void> {
    return this.detailsOf(attempt, signal) as AsyncGenerator<void, void>;
  }

  /** Like `of`, and yields the text that follows a NUL in the latest message. */
  async *detailsOf(
    attempt: string,
    signal: AbortSignal,
    merge?: MergeDetails<string>,
  ): AsyncGenerator<string | undefined, void> {
    await this.start();
    if (this.#early.delete(attempt)) yield undefined;
    yield* this.#notifier.listen(attempt, signal, merge);
  }

  /** Delivers a message within this process, without the server. Returns whether it had a listener. */
  deliver(attempt: string, detail?: string): boolean {
    return this.#notifier.notify(attempt, detail);
  }

  async #begin(): Promise<void> {
    let isOver = false;
    const ended = (): void => {
      // A connection can report its end twice, and it may have been replaced by the second time.
      if (isOver) return;
      isOver = true;
      this.#subscribed = undefined;
      this.#isLive = false;
      this.#notifier.end();
    };
    try {
      await this.#subscribe(this.#notify, ended);
      this.#isLive = !isOver;
      this.#consecutiveFailures = 0;
    } catch (error) {
      isOver = true;
      this.#subscribed = undefined;
      this.#lastFailure = this.#clock && { error, at: this.#clock.monotonic() };
      if (++this.#consecutiveFailures === FAILURES_BEFORE_WARNING)
        this.#warnings.emit(
          'QUORATE_POOL',
          `cannot subscribe to lock notifications, so waiters will poll and may lose their queue position: ${reasonOf(error)}`,
        );
      throw error;
    }
  }

  readonly #notify = (message: string): void => {
    const [attempt = '', detail] = message.split('\0');
    this.#hasMissedHandover = false;
    this.#received += 1;
    if (!this.#notifier.notify(attempt, detail)) this.#early.set(attempt, true);
  };
}

/** Lets the callers of one `Coordinator` wait for changes that a store announces, such as the end of a job. */
import { WakeableWait } from '@quorate/env/async';
import { offAbort, onAbort } from '@quorate/patterns/base';
import type { AnnouncementStream, Ending } from '../../ports/queue-store.ts';
import { sleepUnlessAborted } from '../../runtime/async/time.ts';
import { followWakeups } from '../../runtime/async/wakeups.ts';
import type { Context } from '../../runtime/context.ts';

/** A subscription outlasts its last listener by this time, so that consecutive calls share it. */
const LINGER_MS = 100;
const RESUBSCRIBE_MS = 1000;
const ROUND_GAP_MAX_MS = 500;

/** The polling interval is this fraction of the time waited so far, between `POLL_MIN_MS` and `POLL_MAX_MS`. */
const POLL_FRACTION = 0.1;
const POLL_MIN_MS = 2;
const POLL_MAX_MS = 500;
/**
 * With at least `callers` callers waiting, the shortest polling interval is `ms`. Polls happen at multiples of `ms`, so
 * that the callers share requests.
 */
const CROWDED_POLLS: readonly { readonly callers: number; readonly ms: number }[] = [
  { callers: 256, ms: 64 },
  { callers: 128, ms: 32 },
  { callers: 64, ms: 16 },
  { callers: 8, ms: 8 },
];
/** Announcements can be lost, so polling continues during a subscription, but this many times slower. */
const LISTENING_SLOWDOWN = 10;
const LISTENING_POLL_MIN_MS = 1000;
/**
 * The shortest polling interval just after subscribing. A write that began before the subscription may not be
 * announced, and only a poll finds it. So the interval starts this short, and doubles with each poll.
 */
const SUBSCRIBED_POLL_MS = 16;

export interface AnnouncementOptions {
  /**
   * Opens the store's stream, which yields once it is listening. Returns undefined if the store makes no announcements.
   */
  open(signal: AbortSignal): AnnouncementStream | undefined;
  /** Called for an announcement that lists the jobs which have finished. The listeners are then not woken. */
  onNamed?(endings: readonly Ending[]): void;
  /**
   * The minimum pause between two wake-ups of all listeners, in milliseconds per listener. The whole pause is at most
   * `ROUND_GAP_MAX_MS`. Every announcement that lists no jobs asks for such a wake-up.
   */
  readonly gapPerListenerMs: number;
  /** Called when the last listener has left and the subscription is closed. */
  onUnused?(): void;
}

/** One subscription to a store's announcements, which all listeners share. */
export class Announcements {
  readonly #context: Context<unknown>;
  readonly #options: AnnouncementOptions;
  readonly #listeners = new Set<() => void>();
  #subscription: AbortController | undefined;
  /** When the subscription became active, or undefined while it is not. */
  #listeningSince: number | undefined;
  #lastLeftAt = 0;
  #isLingering = false;
  #isAnnounced = false;
  #isWaking = false;

  constructor(context: Context<unknown>, options: AnnouncementOptions) {
    this.#context = context;
    this.#options = options;
  }

  get listenerCount(): number {
    return this.#listeners.size;
  }

  /** Whether the subscription is active, so that the store's announcements are received. */
  get isListening(): boolean {
    return this.#listeningSince !== undefined;
  }

  /** When the subscription became active, or undefined while it is not. */
  get listeningSince(): number | undefined {
    return this.#listeningSince;
  }

  /** Adds a listener for announcements, until the result is disposed of. It receives none before `subscribe()`. */
  watch(listener: () => void): Disposable {
    this.#listeners.add(listener);
    return {
      [Symbol.dispose]: () => {
        if (this.#listeners.delete(listener) && this.#listeners.size === 0) void this.#linger();
      },
    };
  }

  /**
   * Subscribes to the store's announcements, unless already subscribed. All listeners are called once when the
   * subscription becomes active. The subscription ends shortly after the last listener has been removed.
   */
  subscribe(): void {
    if (this.#subscription !== undefined) return;
    this.#subscription = new AbortController();
    const { signal } = this.#subscription;
    const open = (): AsyncIterable<unknown> | undefined => {
      this.#listeningSince = undefined;
      return this.#options.open(signal);
    };
    const { onNamed } = this.#options;
    const onWakeup = (endings: unknown): void => {
      if (signal.aborted) return;
      if (onNamed !== undefined && Array.isArray(endings)) onNamed(endings);
      else void this.#wakeAll();
    };
    void followWakeups(this.#context.env, { open, onWakeup, retryMs: RESUBSCRIBE_MS, signal });
  }

  async #wakeAll(): Promise<void> {
    const { env, shutdown } = this.#context;
    this.#listeningSince ??= env.clock.monotonic();
    this.#isAnnounced = true;
    if (this.#isWaking) return;
    this.#isWaking = true;
    while (this.#isAnnounced) {
      this.#isAnnounced = false;
      for (const listener of this.#listeners) listener();
      const gapMs = Math.min(ROUND_GAP_MAX_MS, Math.floor(this.#options.gapPerListenerMs * this.#listeners.size));
      if (gapMs > 0) await sleepUnlessAborted(env, gapMs, shutdown.closing);
    }
    this.#isWaking = false;
  }

  async #linger(): Promise<void> {
    const { env, shutdown, backend } = this.#context;
    this.#lastLeftAt = env.clock.monotonic();
    if (this.#isLingering) return;
    // The subscription does not linger on an in-process backend. Subscribing again costs nothing there, and the timer
    // would keep running after an application's test has ended.
    this.#isLingering = this.isListening && backend.isInProcess !== true;
    while (this.#isLingering && this.#listeners.size === 0 && !shutdown.closing.aborted) {
      const leftMs = this.#lastLeftAt + LINGER_MS - env.clock.monotonic();
      if (leftMs <= 0) break;
      await sleepUnlessAborted(env, Math.ceil(leftMs), shutdown.closing);
    }
    this.#isLingering = false;
    if (this.#listeners.size > 0) return;
    this.#subscription?.abort();
    this.#subscription = undefined;
    this.#listeningSince = undefined;
    this.#options.onUnused?.();
  }
}

export interface ReadPacerOptions {
  readonly signal: AbortSignal | undefined;
  /**
   * The longest delay between an announcement and the read that it triggers. So that frequent announcements do not
   * cause constant reads, two reads are separated by a tenth of the caller's total waiting time, up to this limit.
   */
  readonly gapMaxMs: number;
  /**
   * The shortest polling interval while a test sandbox fast-forwards its clock, as a fraction of the caller's total
   * waiting time. The clock may advance by months, which would otherwise cause too many polls.
   */
  readonly skippingFraction: number;
}

/**
 * Tells a caller that waits for a change when to read the store again: after an announcement, or when the polling
 * interval has passed. Create it before the first read, so that it misses no announcement.
 */
export class ReadPacer implements Disposable {
  readonly #context: Context<unknown>;
  readonly #announcements: Announcements;
  readonly #options: ReadPacerOptions;
  readonly #wait: WakeableWait;
  readonly #watch: Disposable;
  readonly #startedAt: number;
  readonly #onAbort = { handleEvent: (): void => this.wake() };
  #readAt: number;
  #isAnnounced = false;
  #isWoken = false;

  constructor(context: Context<unknown>, announcements: Announcements, options: ReadPacerOptions) {
    this.#context = context;
    this.#announcements = announcements;
    this.#options = options;
    this.#wait = new WakeableWait(context.env);
    this.#startedAt = this.#readAt = this.#now;
    this.#watch = announcements.watch(() => {
      this.#isAnnounced = true;
      this.#wait.wake();
    });
    onAbort(options.signal, this.#onAbort);
    onAbort(context.shutdown.closing, this.#onAbort);
  }

  get waitedMs(): number {
    return this.#now - this.#startedAt;
  }

  /** Ends the current pause. If the caller is not pausing, its next pause ends immediately. */
  wake(): void {
    this.#isWoken = true;
    this.#wait.wake();
  }

  /**
   * Resolves when it is time for the next read, when the signal aborts, or when the `Coordinator` closes.
   *
   * @param hasRead False if the last read has failed. The caller may then have missed an announced change, so polling
   * is not slowed down as it normally is during a subscription.
   */
  async pause(hasRead: boolean, limitMs: number = Number.POSITIVE_INFINITY): Promise<void> {
    const { signal, gapMaxMs } = this.#options;
    if (signal?.aborted === true || this.#context.shutdown.closing.aborted) return;
    this.#announcements.subscribe();
    const pollAt = Math.min(this.#now + Math.ceil(limitMs), this.#nextPollAt(hasRead));
    const allowedAt = Math.min(pollAt, this.#readAt + Math.min(gapMaxMs, Math.floor(POLL_FRACTION * this.waitedMs)));
    while (!this.#isWoken) {
      const at = this.#isAnnounced ? allowedAt : pollAt;
      if (this.#now >= at) break;
      await this.#wait.until(at);
    }
    this.#isWoken = false;
    this.#isAnnounced = false;
    this.#readAt = this.#now;
  }

  [Symbol.dispose](): void {
    this.#watch[Symbol.dispose]();
    offAbort(this.#options.signal, this.#onAbort);
    offAbort(this.#context.shutdown.closing, this.#onAbort);
  }

  get #now(): number {
    return this.#context.env.clock.monotonic();
  }

  #nextPollAt(hasRead: boolean): number {
    const { listeningSince, listenerCount } = this.#announcements;
    const minMs = CROWDED_POLLS.find(({ callers }) => listenerCount >= callers)?.ms ?? POLL_MIN_MS;
    let pollMs = Math.min(POLL_MAX_MS, Math.max(minMs, POLL_FRACTION * this.waitedMs));
    if (listeningSince !== undefined && hasRead) {
      const slowMs = Math.max(LISTENING_POLL_MIN_MS, LISTENING_SLOWDOWN * pollMs);
      pollMs = Math.min(slowMs, Math.max(SUBSCRIBED_POLL_MS, pollMs, this.waitedMs, this.#now - listeningSince));
    }
    if (this.#context.sandbox?.isSkipping === true)
      pollMs = Math.max(pollMs, this.#options.skippingFraction * this.waitedMs);
    return Math.floor((this.#now + pollMs) / minMs) * minMs;
  }
}

/**
 * The one loop in which the idle features of a coordinator wait. It asks the backend what is due for all of them in one
 * request, and wakes only those that have work. See docs/decisions/0033-one-wait-loop.md.
 *
 * It only ever replaces polls. If the backend cannot answer, a feature is woken after its `pollMs` and looks by itself,
 * so errors, warnings and retries stay with the feature, and one locked table does not delay the others.
 */

import { after, EarliestTimer } from '@quorate/env/async';
import { Instant, offAbort, onAbort } from '@quorate/patterns/base';
import type { DueAnswer, DueQuery, DueWork } from '../../ports/due-work.ts';
import { withoutAsyncContext } from '../process/async-context.ts';
import { type EngineEnv, withTimeout } from './time.ts';

/** The interval at which a coordinator with default options asks. A shorter `pollMs` raises its idle load. */
export const IDLE_POLL_MS = 1000;
/** The interval for work whose notifications are known to arrive. */
const NOTIFIED_POLL_MS = 5000;
/** The interval while a backend that reports its writes has had none. The timer also keeps the process alive. */
const UNWRITTEN_POLL_MS = 3_600_000;
/** The wait before backing off. A notification can precede the commit of the transaction that it announces. */
export const QUIET_MS = 30_000;
const EARLY_MAX_MS = 5000;
/** After work, the interval is this fraction of the time since, from the minimum up to `pollMs`. */
const QUICK_FRACTION = 0.25;
const QUICK_MIN_MS = 2;
/** The pause after a quick poll, as a multiple of its duration. It bounds their load on a slow or busy server. */
const REST_FACTOR = 2;
/** Long enough for a busy server, which the polls of all features would slow down further. */
const TIMEOUT_MS = 3000;
/** After a failure, features poll by themselves for this long. */
const SUSPENDED_MS = 10_000;
/** A request that hangs occupies a connection, so the next one waits for it, up to this long. */
const HANGING_MAX_MS = 300_000;

export interface WatchOptions {
  /** How often to ask. */
  readonly pollMs: number;
  /** When the feature last looked by itself, on the monotonic clock. Default: now. */
  readonly since?: number;
  /** Whether to ask less often where notifications are known to arrive. False if the application has set `pollMs`. */
  readonly backsOff?: boolean;
  /** When the feature last had work. With `backsOff`, the loop asks more often after it, unless notifications arrive. */
  readonly workedAt?: number | undefined;
  /** Whether an answer ends the wait although nothing is due. A `records` query needs this. */
  isDue?(answer: DueAnswer): boolean;
}

export interface WaitOptions extends WatchOptions {
  /** Each of these ends the wait. */
  readonly signals?: readonly (AbortSignal | undefined)[];
  /** Ends the wait after this time. */
  readonly maxMs?: number;
}

interface Watch {
  readonly query: DueQuery;
  readonly options: WatchOptions;
  readonly startedAt: number;
  askedAt: number;
  /** The number of writes when it was last asked about. Undefined unless the backend reports its writes. */
  writesSeen: number | undefined;
  /** According to the last answer. */
  dueAt: number;
  isNotified: boolean;
  wake(answer: DueAnswer | undefined): void;
}

export class WaitLoop {
  readonly #env: EngineEnv;
  readonly #backend: DueWork;
  readonly #watches = new Set<Watch>();
  readonly #timer: EarliestTimer;
  #isAsking = false;
  #suspendedUntil = Number.NEGATIVE_INFINITY;
  /** The kinds of work that polls have found without a notification. Only these are polled quickly. */
  readonly #unannounced = new Set<DueQuery['kind']>();
  #restUntil = Number.NEGATIVE_INFINITY;
  #writes = 0;
  /** The subscription to the backend's writes, while there are watches. */
  #subscription: Disposable | undefined;
  /** Whether a watch is waiting for a write instead of a poll. */
  #awaitsWrite = false;

  constructor(env: EngineEnv, backend: DueWork) {
    this.#env = env;
    this.#backend = backend;
    this.#timer = new EarliestTimer(env, () => withoutAsyncContext(() => this.#tick()));
  }

  /** False if every feature polls by itself. */
  get isShared(): boolean {
    return this.#backend.due !== undefined;
  }

  /**
   * Calls `onDue` once, in the caller's async context, when the work may be due. It gets the answer if that has just
   * arrived. Dispose the result to stop waiting.
   */
  watch(query: DueQuery, options: WatchOptions, onDue: (answer?: DueAnswer) => void): Disposable {
    const now = this.#env.clock.monotonic();
    const askedAt = options.since ?? now;
    if (!this.isShared) return this.#env.timers.at(Instant.of(askedAt + options.pollMs), () => onDue());
    let isDisposed = false;
    let watch!: Watch;
    void new Promise<DueAnswer | undefined>((wake) => {
      watch = {
        query,
        options,
        startedAt: now,
        askedAt,
        writesSeen: undefined,
        dueAt: Infinity,
        isNotified: false,
        wake,
      };
    }).then((answer) => isDisposed || onDue(answer));
    this.#watches.add(watch);
    this.#subscription ??= this.#backend.onWrite?.(this.#onWrite);
    this.#timer.arm(Instant.of(this.#askAt(watch)));
    return {
      [Symbol.dispose]: () => {
        isDisposed = true;
        this.#remove(watch);
      },
    };
  }

  /**
   * Like {@link watch}, as a promise. It also resolves, with undefined, when a signal aborts or `maxMs` have passed.
   */
  wait(query: DueQuery, options: WaitOptions): Promise<DueAnswer | undefined> {
    const { signals = [], maxMs = Infinity } = options;
    return new Promise((resolve) => {
      if (signals.some((signal) => signal?.aborted)) return resolve(undefined);
      const end = (answer?: DueAnswer): void => {
        watch[Symbol.dispose]();
        timer?.[Symbol.dispose]();
        for (const signal of signals) offAbort(signal, listener);
        resolve(answer);
      };
      const listener = { handleEvent: () => end() };
      const watch = this.watch(query, options, end);
      const timer = maxMs === Infinity ? undefined : after(this.#env, maxMs, listener.handleEvent);
      for (const signal of signals) onAbort(signal, listener);
    });
  }

  #remove(watch: Watch): void {
    if (!this.#watches.delete(watch) || this.#watches.size > 0) return;
    this.#timer.clear();
    this.#subscription?.[Symbol.dispose]();
    this.#subscription = undefined;
  }

  #wake(watch: Watch, answer?: DueAnswer): void {
    this.#remove(watch);
    watch.wake(answer);
  }

  readonly #onWrite = (): void => {
    this.#writes += 1;
    if (this.#awaitsWrite) this.#arm();
  };

  /** When the watch needs the next request. */
  #askAt(watch: Watch): number {
    const quickAt = Math.max(watch.askedAt + this.#quickMs(watch), this.#restUntil, this.#suspendedUntil);
    return Math.min(quickAt, this.#regularAt(watch));
  }

  /** The interval after recent work, or `Infinity`. */
  #quickMs({ query, options: { pollMs, backsOff, workedAt }, askedAt }: Watch): number {
    if (workedAt === undefined || backsOff !== true || !this.#unannounced.has(query.kind)) return Infinity;
    const ms = Math.max(QUICK_MIN_MS, QUICK_FRACTION * (askedAt - workedAt));
    return ms < pollMs ? ms : Infinity;
  }

  #regularAt({ options: { pollMs, backsOff }, startedAt, askedAt, writesSeen, isNotified }: Watch): number {
    if (writesSeen === this.#writes) return askedAt + Math.max(pollMs, UNWRITTEN_POLL_MS);
    const isQuiet = backsOff === true && isNotified && askedAt - startedAt >= QUIET_MS;
    return askedAt + (isQuiet ? Math.max(pollMs, NOTIFIED_POLL_MS) : pollMs);
  }

  #arm(): void {
    let next = Infinity;
    this.#awaitsWrite = false;
    for (const watch of this.#watches) {
      this.#awaitsWrite ||= watch.writesSeen === this.#writes;
      next = Math.min(next, watch.dueAt, this.#isAsking ? Infinity : this.#askAt(watch));
    }
    if (next < Infinity) this.#timer.arm(Instant.of(next));
  }

  #tick(): void {
    const now = this.#env.clock.monotonic();
    const isSuspended = now < this.#suspendedUntil;
    let mustAsk = false;
    let isQuick = true;
    for (const watch of this.#watches) {
      const isStale = this.#askAt(watch) <= now;
      if (watch.dueAt <= now || (isStale && isSuspended)) this.#wake(watch);
      else if (isStale) {
        mustAsk = true;
        isQuick &&= this.#regularAt(watch) > now;
      }
    }
    if (mustAsk && !this.#isAsking) void this.#ask(this.#joining(now, isQuick), now, isQuick);
    this.#arm();
  }

  /**
   * A watch joins a request a little early, so that watches that began at different times fall into step. Idle ones
   * stay out of quick polls, which would double their rate.
   */
  #joining(now: number, isQuick: boolean): Watch[] {
    return [...this.#watches].filter((watch) => {
      const quickMs = this.#quickMs(watch);
      if (isQuick || quickMs < Infinity) return watch.askedAt + quickMs / 2 <= now;
      const { pollMs } = watch.options;
      const at = watch.writesSeen === this.#writes ? this.#regularAt(watch) : watch.askedAt + pollMs;
      return at - Math.min(pollMs / 2, EARLY_MAX_MS) <= now;
    });
  }

  async #ask(watches: readonly Watch[], sentAt: number, isQuick: boolean): Promise<void> {
    const writesSeen = this.#subscription && this.#writes;
    this.#isAsking = true;
    const answers = await this.#request(watches.map(({ query }) => query));
    this.#isAsking = false;
    const now = this.#env.clock.monotonic();
    if (isQuick) this.#restUntil = now + REST_FACTOR * (now - sentAt);
    for (const [index, watch] of watches.entries()) {
      const answer = answers[index];
      if (answer?.isNotified === true) this.#unannounced.delete(watch.query.kind);
      if (!this.#watches.has(watch)) continue;
      if (answer?.dueInMs === 0 && answer.isNotified !== true && writesSeen === undefined)
        this.#unannounced.add(watch.query.kind);
      if (answer === undefined) {
        // Its own poll is due at the time at which it would have been asked about.
        watch.dueAt = Math.min(watch.dueAt, watch.askedAt + watch.options.pollMs);
        watch.askedAt = Infinity;
      } else if (answer.dueInMs <= 0 || watch.options.isDue?.(answer) === true) this.#wake(watch, answer);
      else
        Object.assign(watch, {
          askedAt: sentAt,
          writesSeen,
          dueAt: now + answer.dueInMs,
          isNotified: answer.isNotified === true,
        });
    }
    this.#arm();
  }

  /** Returns no answers if the request fails. */
  async #request(queries: readonly DueQuery[]): Promise<readonly (DueAnswer | undefined)[]> {
    const response = (async () => this.#backend.due!(queries))();
    try {
      return await withTimeout(this.#env, TIMEOUT_MS, 'asking what is due', () => response);
    } catch {
      const { clock } = this.#env;
      const until = clock.monotonic() + HANGING_MAX_MS;
      this.#suspendedUntil = until;
      const resumeAfter = (ms: number) => (): void => {
        if (this.#suspendedUntil === until) this.#suspendedUntil = clock.monotonic() + ms;
      };
      response.then(resumeAfter(0), resumeAfter(SUSPENDED_MS));
      return [];
    }
  }
}

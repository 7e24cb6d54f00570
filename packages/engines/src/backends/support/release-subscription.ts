/** Who waits for a lease is told when it is its turn, over a connection that only listens. */
import { reasonOf } from '@quorate/patterns/base';
import { LruMap } from '@quorate/patterns/resilience';
import { Notifier } from '../../runtime/async/notifier.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';

/**
 * Begins to listen: `hear` gets the attempt whose turn it is. `ended` says that no more comes, as when the connection has broken. Called again after that, and after a
 * rejection.
 */
export type Subscribe = (hear: (attempt: string) => void, ended: () => void) => Promise<unknown>;

/** Within that time who is told of its turn must answer; then it is anybody's. */
export const TURN_MS = 250;
/** A message may get lost, and the first in line may have gone: so those behind it ask, too. */
export const TURN_MISSED_MS = 500;
/** Who hears nothing must ask at least once within its turn. */
const DEAF_MS = 0.6 * TURN_MS;

/** So many of the last messages are kept for who begins to listen a moment late. Most are for other processes. */
const EARLY_MAX = 1000;

/** After a failure, however many wait: each attempt may be a login. */
const AGAIN_MS = 500;
/** In a row. */
const FAILURES_TOLD = 20;

export class Turns {
  readonly #bells = new Notifier();
  readonly #subscribe: Subscribe;
  readonly #clock: EngineEnv['clock'] | undefined;
  readonly #early = new LruMap<true>(EARLY_MAX);
  #subscribed: Promise<unknown> | undefined;
  #isLive = false;
  #isDeaf = false;
  #failures = 0;
  #failed: { readonly error: unknown; readonly at: number } | undefined;

  /** `clock`: where an attempt is dear. Without it, each who waits may make one. */
  constructor(subscribe: Subscribe, clock?: EngineEnv['clock']) {
    this.#subscribe = subscribe;
    this.#clock = clock;
  }

  /** Whether who is refused from now on will hear of its turn, as far as one knows. */
  get isLive(): boolean {
    return this.#isLive;
  }

  /** After which who waits asks again, at the latest. */
  get pauseMaxMs(): number {
    return this.#isDeaf ? DEAF_MS : TURN_MISSED_MS;
  }

  /** A waiter has lost its place in the line: the connection may be silent, or lead through a pooler. */
  missed(): void {
    this.#isDeaf = true;
  }

  /** The next who waits subscribes again, with the same `hear`. */
  doubt(): void {
    this.#subscribed = undefined;
  }

  /** Yields when it is the turn of `attempt`. Subscribes with the first who waits, and again only after that has failed or ended. */
  async *of(attempt: string, signal: AbortSignal): AsyncGenerator<void, void> {
    if (this.#failed !== undefined && this.#clock!.monotonic() - this.#failed.at < AGAIN_MS) throw this.#failed.error;
    this.#subscribed ??= this.#begin();
    await this.#subscribed;
    if (this.#early.delete(attempt)) yield;
    yield* this.#bells.listen(attempt, signal);
  }

  async #begin(): Promise<void> {
    let isOver = false;
    const ended = (): void => {
      // A connection may say so twice, and there may be another one by then.
      if (isOver) return;
      isOver = true;
      this.#subscribed = undefined;
      this.#isLive = false;
      this.#bells.end();
    };
    try {
      await this.#subscribe(this.#hear, ended);
      this.#isLive = true;
      this.#failures = 0;
    } catch (error) {
      // The end of that connection is no news either.
      isOver = true;
      this.#subscribed = undefined;
      this.#failed = this.#clock && { error, at: this.#clock.monotonic() };
      if (++this.#failures === FAILURES_TOLD) warnOfDeafness(error);
      throw error;
    }
  }

  readonly #hear = (attempt: string): void => {
    this.#isDeaf = false;
    if (!this.#bells.ring(attempt)) this.#early.set(attempt, true);
  };
}

function warnOfDeafness(error: unknown): void {
  const message = `cannot subscribe to lock notifications, so waiters will poll and may lose their queue position: ${reasonOf(error)}`;
  globalThis.process?.emitWarning?.(message, { code: 'QUORATE_POOL' });
}

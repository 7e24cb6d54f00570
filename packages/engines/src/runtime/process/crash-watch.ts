/**
 * Tells a crash from an orderly shutdown. Many programs handle an uncaught error by calling `close()` and exiting. Work
 * that `close()` interrupts normally restarts without using an attempt, so work that caused the error would crash every
 * new process in turn.
 */
import { reasonOf } from '@quorate/patterns/base';
import type { EngineEnv } from '../async/time.ts';
import { isProcessEnv } from './real-env.ts';
import { stateOf } from './shared-state.ts';

/** A shutdown is attributed to an uncaught error for this long. A program that is still up by then has survived it. */
const ATTRIBUTION_S = 60;

/** Observes the uncaught errors of the process, without changing how they are handled. */
class UncaughtErrors {
  last: { readonly message: string; readonly atS: number } | undefined;
  #rejectionWatchers = 0;

  constructor() {
    process.on('uncaughtExceptionMonitor', this.#record);
  }

  readonly #record = (error: unknown): void => {
    this.last = { message: reasonOf(error), atS: process.uptime() };
  };

  /**
   * Node.js has no monitor event for rejections, and any listener keeps them from ending the process. So this listens
   * only while the application has a listener too. Without one, a rejection becomes an uncaught exception.
   */
  watchRejections(): () => void {
    if (this.#rejectionWatchers++ === 0 && process.listenerCount('unhandledRejection') > 0)
      process.prependListener('unhandledRejection', this.#record).on('removeListener', this.#onListenerRemoved);
    return () => {
      if (--this.#rejectionWatchers === 0) this.#stopListening();
    };
  }

  readonly #onListenerRemoved = (event: string | symbol): void => {
    if (event === 'unhandledRejection' && process.listenerCount(event) === 1) this.#stopListening();
  };

  #stopListening(): void {
    process.off('removeListener', this.#onListenerRemoved).off('unhandledRejection', this.#record);
  }
}

/** Watches for uncaught errors during one piece of work. It sees none in a simulation. */
export class CrashWatch implements Disposable {
  readonly #errors: UncaughtErrors | undefined;
  readonly #errorBefore: unknown;
  #stopWatchingRejections: (() => void) | undefined;

  constructor(env: EngineEnv) {
    this.#errors = isProcessEnv(env) ? stateOf(process, UncaughtErrors) : undefined;
    this.#errorBefore = this.#errors?.last;
  }

  /**
   * Also watches for rejections that the application handles. Use it only for work that was interrupted before, because
   * test runners stop reporting rejections while there is a second listener.
   */
  includeRejections(): void {
    this.#stopWatchingRejections ??= this.#errors?.watchRejections();
  }

  /**
   * The message of a recent uncaught error that occurred since this watch began. Read it at the moment of the
   * interruption, because interrupted work may cause further errors.
   */
  get recentError(): string | undefined {
    const last = this.#errors?.last;
    if (last === undefined || last === this.#errorBefore) return undefined;
    return process.uptime() - last.atS <= ATTRIBUTION_S ? last.message : undefined;
  }

  [Symbol.dispose](): void {
    this.#stopWatchingRejections?.();
    this.#stopWatchingRejections = undefined;
  }
}

/**
 * Keeps a burst on an in-process backend from blocking the event loop. Such a backend responds in microtasks, so its
 * work would otherwise run to the end without a break. It has no leases to protect, and tests rely on its timing. So
 * unlike `eventLoop`, this yields only in a long burst, and never under fake timers.
 */
import type { Tasks } from '@quorate/env';
import { type Abortable, realMs, type Scheduler } from './event-loop.ts';

const BURST_MS = 50;

const setTimeoutAtLoad = globalThis.setTimeout;
const areTimersFaked = (): boolean => globalThis.setTimeout !== setTimeoutAtLoad || 'clock' in globalThis.setTimeout;

export class BurstLimit implements Scheduler {
  readonly #tasks: Tasks;
  /** The callbacks of this event-loop iteration. */
  #burst: { readonly startedAt: number; readonly ended: Promise<void> } | undefined;

  constructor(tasks: Tasks) {
    this.#tasks = tasks;
  }

  run<T>(work: () => T, callers: readonly Abortable[]): T | Promise<Awaited<T>> {
    if (areTimersFaked()) return work();
    this.#burst ??= { startedAt: realMs(), ended: this.#endOfIteration() };
    if (realMs() - this.#burst.startedAt <= BURST_MS) return work();
    return this.#burst.ended.then(() => {
      for (const caller of callers) caller?.signal?.throwIfAborted();
      return this.run(work, callers);
    }) as Promise<Awaited<T>>;
  }

  #endOfIteration(): Promise<void> {
    return new Promise((resolve) =>
      this.#tasks.defer(() => {
        this.#burst = undefined;
        resolve();
      }),
    );
  }
}

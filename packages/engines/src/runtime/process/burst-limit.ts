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
    const now = realMs();
    this.#burst ??= { startedAt: now, ended: this.#endOfIteration(now) };
    if (now - this.#burst.startedAt <= BURST_MS) return work();
    return this.#burst.ended.then(() => {
      for (const caller of callers) caller?.signal?.throwIfAborted();
      return this.run(work, callers);
    }) as Promise<Awaited<T>>;
  }

  #endOfIteration(startedAt: number): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        this.#burst = undefined;
        resolve();
      };
      // The end of this iteration comes before timers and sockets are served.
      this.#tasks.defer(() => (realMs() - startedAt > BURST_MS ? this.#tasks.defer(end) : end()));
    });
  }
}

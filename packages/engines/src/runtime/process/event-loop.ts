/**
 * Keeps application callbacks from starving lease renewals. Jobs, deliveries, saga steps and lock callbacks often start
 * by the dozen. If all of them computed in one event-loop iteration, no lease would be renewed meanwhile. See
 * docs/decisions/0018.
 */
import { onNextIteration } from './next-iteration.ts';

/** The CPU time that callbacks may use in one iteration. */
const BUDGET_MS = 20;
/**
 * After a callback that exceeded the budget, no other starts for this fraction of its duration. One iteration is too
 * short for a renewal that must wait for the pool or connect first.
 */
const IDLE_FRACTION = 0.1;
const IDLE_MAX_MS = 200;

/** A lock handle or an options object. A handle creates its signal only when it is read. */
export type Abortable = { readonly signal?: AbortSignal | undefined } | undefined;

/** Decides when a callback of the application starts. */
export interface Scheduler {
  /** Calls `work` now, or after timers and sockets have been served. With `callers`, it is foreground work. */
  run<T>(work: () => T, callers: readonly Abortable[]): T | Promise<Awaited<T>>;
}

/** Fake timers leave `uptime` alone. It is bound now, because the test of a health route may replace it later. */
const uptime = globalThis.process?.uptime?.bind(process);
export const realMs = (): number => uptime() * 1000;

const timing = (globalThis as { performance?: { nodeTiming?: { idleTime?: number } } }).performance?.nodeTiming;
/** For how long the event loop has waited for events so far. It stays 0 in a runtime that does not report this. */
const waitedMs = (): number => timing?.idleTime ?? 0;

/** The promises that resolve in the next iteration, for each class of work. */
interface Iteration {
  readonly foreground: Promise<void>;
  readonly background: Promise<void>;
}

/** Foreground work has a caller that awaits it, such as a lock callback. Background work is started by Quorate. */
class EventLoopBudget implements Scheduler {
  #iterationStartedAt = 0;
  #waitedBeforeMs = 0;
  #idleUntil = 0;
  #nextIteration: Iteration | undefined;
  /** CPU time of foreground work in this iteration. It yields for nothing else, because it holds locks. */
  #foregroundMs = 0;
  /**
   * Alternates between iterations. Otherwise a delivery that acquires a lock would wait behind all deliveries that
   * have not started, while its timeout runs.
   */
  #isForegroundFirst = false;
  /** Foreground work also goes first for as long as the last background callback computed. */
  #foregroundFirstUntil = 0;

  run<T>(work: () => T, callers: readonly Abortable[]): T | Promise<Awaited<T>> {
    const isForeground = callers.length > 0;
    const mustYield = isForeground ? this.#foregroundMs > BUDGET_MS : this.#isExhausted();
    return mustYield ? this.#runLater(work, callers) : this.#measure(work, isForeground);
  }

  /** Waiting for events starves nothing. If it counted, each job of an idle worker would first have to yield. */
  #isExhausted(): boolean {
    const elapsedMs = realMs() - this.#iterationStartedAt;
    return elapsedMs > BUDGET_MS && elapsedMs - (waitedMs() - this.#waitedBeforeMs) > BUDGET_MS;
  }

  async #runLater<T>(work: () => T, callers: readonly Abortable[]): Promise<Awaited<T>> {
    const isForeground = callers.length > 0;
    do {
      this.#nextIteration ??= this.#awaitIteration();
      await (isForeground ? this.#nextIteration.foreground : this.#nextIteration.background);
      for (const caller of callers) caller?.signal?.throwIfAborted();
    } while (this.#isExhausted());
    return this.#measure(work, isForeground) as Awaited<T>;
  }

  #measure<T>(work: () => T, isForeground: boolean): T {
    const startedAt = realMs();
    const result = work();
    const now = realMs();
    const tookMs = now - startedAt;
    if (isForeground) this.#foregroundMs += tookMs;
    else this.#foregroundFirstUntil = now + tookMs;
    if (tookMs > BUDGET_MS) this.#idleUntil = now + Math.min(tookMs * IDLE_FRACTION, IDLE_MAX_MS);
    return result;
  }

  #awaitIteration(): Iteration {
    const [foreground, background] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const check = (): void => {
      const now = realMs();
      if (now < this.#idleUntil) return onNextIteration(check);
      this.#iterationStartedAt = now;
      this.#waitedBeforeMs = waitedMs();
      this.#nextIteration = undefined;
      this.#foregroundMs = 0;
      this.#isForegroundFirst = !this.#isForegroundFirst || now < this.#foregroundFirstUntil;
      for (const each of this.#isForegroundFirst ? [foreground, background] : [background, foreground]) each.resolve();
    };
    onNextIteration(check);
    return { foreground: foreground.promise, background: background.promise };
  }
}

/** There is one event loop, whatever the number of coordinators. */
export const eventLoop: Scheduler = /* @__PURE__ */ new EventLoopBudget();

import { type DrainStrategy, findSynchronousDrain, MacrotaskChannel } from '../engine/drain.ts';
import type { Engine } from '../engine/engine.ts';
import { installGuard } from '../engine/guard.ts';

/** When to stop a run. At least one option is required, and the first condition met ends the run. */
export interface RunOptions {
  /** Checked before every event. */
  readonly until?: () => boolean;
  /** The maximum virtual time in milliseconds. Default 600,000 if `until` is set. */
  readonly forMs?: number;
  /** The maximum number of events. Useful for hosts that must render between steps. */
  readonly maxEvents?: number;
}

export interface RunResult {
  /** Why the run stopped. `idle` means that no events remain. */
  readonly reason: 'until' | 'time' | 'events' | 'idle';
  readonly events: number;
  readonly nowMs: number;
}

export interface RunnerOptions {
  readonly guard: boolean;
  readonly drain: DrainStrategy | undefined;
  /** Called when an event throws, while `engine.current` is still the process that threw. */
  onError(error: unknown): void;
}

const DEFAULT_FOR_MS = 600_000;

/** The main loop: takes the next event, adds it to the digest, fires it, and drains promise callbacks. */
export class Runner {
  events = 0;
  readonly #engine: Engine;
  readonly #options: RunnerOptions;
  readonly #drain: (() => void) | undefined;
  #isRunning = false;
  #failure: { readonly error: unknown } | undefined;

  constructor(engine: Engine, options: RunnerOptions) {
    this.#engine = engine;
    this.#options = options;
    this.#drain = drainOf(options.drain);
    if (options.drain === 'synchronous' && this.#drain === undefined) {
      throw new RangeError('this host cannot drain promises synchronously: use the macrotask strategy');
    }
  }

  /** Ends the run with this error after the current event. Only the first error is kept. */
  fail(error: unknown): void {
    this.#failure ??= { error };
  }

  async run(options: RunOptions): Promise<RunResult> {
    if (this.#isRunning) throw new RangeError('the world is already running: wait for the current run to end');
    if (options.until === undefined && options.forMs === undefined && options.maxEvents === undefined) {
      throw new RangeError('run needs a stop condition: `until`, `forMs` or `maxEvents`');
    }
    for (const name of ['forMs', 'maxEvents'] as const) {
      const bound = options[name] ?? 0;
      if (!(bound >= 0)) throw new RangeError(`run: ${name} must be a non-negative number, got ${bound}`);
    }
    this.#isRunning = true;
    const channel = new MacrotaskChannel();
    try {
      return await (this.#drain === undefined ? this.#runSlowly(options, channel) : this.#runFast(options, channel));
    } finally {
      channel.close();
      this.#isRunning = false;
    }
  }

  /** Runs all events in one fresh macrotask, because promises cannot be drained from inside a microtask. */
  #runFast(options: RunOptions, channel: MacrotaskChannel): Promise<RunResult> {
    return new Promise((resolve, reject) => {
      channel.next(() => {
        const guard = this.#guard();
        try {
          resolve(this.#loop(options, this.#drain!));
        } catch (error) {
          reject(error);
        } finally {
          guard?.[Symbol.dispose]();
        }
      });
    });
  }

  #loop(options: RunOptions, drain: () => void): RunResult {
    const plan = new Plan(this.#engine, options);
    for (;;) {
      const reason = this.#step(plan);
      if (reason !== undefined) return plan.result(reason);
      drain();
      this.#afterEvent();
    }
  }

  /**
   * Runs one macrotask per event, so the previous event's promise callbacks have finished when the next begins. Host
   * code runs in between, so the guard is installed only during an event.
   */
  #runSlowly(options: RunOptions, channel: MacrotaskChannel): Promise<RunResult> {
    const plan = new Plan(this.#engine, options);
    return new Promise((resolve, reject) => {
      const next = (): void => {
        try {
          if (plan.events > 0) this.#afterEvent();
          const reason = this.#guardedStep(plan);
          if (reason === undefined) channel.next(next);
          else resolve(plan.result(reason));
        } catch (error) {
          reject(error);
        }
      };
      channel.next(next);
    });
  }

  #guardedStep(plan: Plan): RunResult['reason'] | undefined {
    const guard = this.#guard();
    try {
      return this.#step(plan);
    } finally {
      guard?.[Symbol.dispose]();
    }
  }

  #guard(): Disposable | undefined {
    return this.#options.guard ? installGuard((error) => this.fail(error)) : undefined;
  }

  /** Fires the next event, or returns the reason to stop. */
  #step(plan: Plan): RunResult['reason'] | undefined {
    const engine = this.#engine;
    const { queue, digest } = engine;
    if (plan.until?.() === true) return 'until';
    if (plan.events === plan.maxEvents) return 'events';
    const event = queue.next(plan.limitUs);
    if (event === undefined) {
      if (plan.until === undefined && plan.limitUs !== Number.POSITIVE_INFINITY) queue.advanceTo(plan.limitUs);
      return queue.size === 0 ? 'idle' : 'time';
    }
    plan.events += 1;
    this.events += 1;
    digest.foldWide(queue.nowUs);
    digest.fold(event.sequence);
    digest.fold(event.code | ((event.nodeId + 1) << 8));
    if (engine.trace.enabled) engine.note('event', event.nodeId, event.describe());
    try {
      event.fire();
    } catch (error) {
      this.#options.onError(error);
    }
    return undefined;
  }

  #afterEvent(): void {
    this.#engine.runAfterEvent();
    const failure = this.#failure;
    if (failure === undefined) return;
    this.#failure = undefined;
    throw failure.error;
  }
}

function drainOf(strategy: DrainStrategy | undefined): (() => void) | undefined {
  if (typeof strategy === 'function') return strategy;
  return strategy === 'macrotask' ? undefined : findSynchronousDrain();
}

/** The limits and progress of one call to `run`. */
class Plan {
  readonly until: (() => boolean) | undefined;
  readonly limitUs: number;
  readonly maxEvents: number;
  events = 0;
  readonly #engine: Engine;

  constructor(engine: Engine, options: RunOptions) {
    this.#engine = engine;
    this.until = options.until;
    const defaultMs =
      options.until === undefined && options.forMs === undefined ? Number.POSITIVE_INFINITY : DEFAULT_FOR_MS;
    this.limitUs = engine.nowUs + Math.round((options.forMs ?? defaultMs) * 1000);
    this.maxEvents = options.maxEvents ?? Number.POSITIVE_INFINITY;
  }

  result(reason: RunResult['reason']): RunResult {
    return { reason, events: this.events, nowMs: this.#engine.nowUs / 1000 };
  }
}

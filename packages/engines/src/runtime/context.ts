import type { Backend } from '../ports/backend.ts';
import type { EngineEnv } from './async/time.ts';
import { HealthMonitor } from './health/health-monitor.ts';
import { monitored } from './health/monitored-backend.ts';
import type { Holdings } from './holdings.ts';
import { RequestLimiters } from './limiter/request-limiters.ts';
import { type CoordinatorOptions, checkCoordinatorOptions } from './options.ts';
import { type Abortable, eventLoop } from './process/event-loop.ts';
import { isProcessEnv } from './process/real-env.ts';
import { sigint, sigterm } from './process/signals.ts';
import { ServerClock } from './server-clock.ts';
import { Shutdown } from './shutdown.ts';
import { Warnings } from './warnings.ts';

/** Owns all the state of one coordinator. Every feature receives it, and reaches the backend only through it. */
export class Context<Tx> {
  /** The backend, with its requests observed by `health`. */
  readonly backend: Backend<Tx>;
  readonly env: EngineEnv;
  readonly warnings: Warnings;
  readonly health: HealthMonitor;
  readonly limiters: RequestLimiters;
  readonly serverClock: ServerClock;
  readonly shutdown: Shutdown;
  /** The locks that are held now. */
  readonly holdings: Holdings;
  readonly #states = new Map<unknown, unknown>();
  readonly #sharesEventLoop: boolean;

  constructor(backend: Backend<Tx>, env: EngineEnv, options: CoordinatorOptions = {}) {
    checkCoordinatorOptions(options);
    const isRealTime = isProcessEnv(env);
    const hasRemoteLeases = isRealTime && backend.isInProcess !== true;
    this.env = env;
    this.warnings = new Warnings(options);
    this.health = new HealthMonitor(env, backend, this.warnings);
    this.backend = monitored(backend, this.health);
    const handlesSignals = hasRemoteLeases && options.handleSignals !== false;
    this.shutdown = handlesSignals ? new Shutdown(isRealTime, sigterm, sigint) : new Shutdown(isRealTime, undefined);
    this.holdings = this.shutdown.holdings;
    this.limiters = new RequestLimiters(env, backend, this.shutdown.closing);
    this.serverClock = new ServerClock(env, this.backend);
    // Work takes no time in a simulation, and an in-process backend must keep step with fake timers.
    this.#sharesEventLoop = hasRemoteLeases && typeof MessageChannel === 'function';
  }

  /** Returns this coordinator's instance of a feature's state, which is created on first use. */
  state<T>(kind: new (context: Context<Tx>) => T): T {
    let state = this.#states.get(kind) as T | undefined;
    if (state === undefined) {
      state = new kind(this);
      this.#states.set(kind, state);
    }
    return state;
  }

  /**
   * Starts a callback of the application, after yielding if earlier ones have used up this event-loop iteration.
   *
   * @param callers If the application awaits the result: the objects whose signals cancel the wait.
   */
  runCallback<T>(callback: () => Promise<T>, ...callers: readonly Abortable[]): Promise<T> {
    return this.#sharesEventLoop ? eventLoop.run(callback, callers) : callback();
  }
}

import type { Env } from '@quorate/env';
import type { MemoryBudgets } from '@quorate/patterns/resilience';
import type { Backend } from '../ports/backend.ts';
import type { EngineEnv } from './async/time.ts';
import { WaitLoop } from './async/wait-loop.ts';
import type { CrashDetector } from './crash-detector.ts';
import { Declarations } from './declarations.ts';
import { Handlers } from './handlers/handlers.ts';
import { WorkHooks } from './handlers/work-hooks.ts';
import { HealthMonitor } from './health/health-monitor.ts';
import { monitored } from './health/monitored-backend.ts';
import type { Holdings } from './holdings.ts';
import { PendingCalls } from './limiter/pending-calls.ts';
import { RequestLimiters } from './limiter/request-limiters.ts';
import { type CoordinatorOptions, checkCoordinatorOptions } from './options.ts';
import { BurstLimit } from './process/burst-limit.ts';
import { type Abortable, eventLoop, type Scheduler } from './process/event-loop.ts';
import { memoryOf } from './process/memory.ts';
import { isProcessEnv } from './process/real-env.ts';
import { sigint, sigterm } from './process/signals.ts';
import type { SandboxMode } from './sandbox-mode.ts';
import { ServerClock } from './server-clock.ts';
import { Shutdown } from './shutdown.ts';
import { CodecUse } from './values/codec-use.ts';
import { Values } from './values/values.ts';
import { Warnings } from './warnings.ts';

/** Owns all the state of one coordinator. Every feature receives it, and reaches the backend only through it. */
export class Context<Tx> {
  /** The backend, with its requests observed by `health`. */
  readonly backend: Backend<Tx>;
  readonly env: EngineEnv;
  readonly warnings: Warnings;
  /** Every value of the application is stored and read through it. */
  readonly values: Values;
  readonly health: HealthMonitor;
  readonly limiters: RequestLimiters;
  /** The bounds on the heap. Each simulated process has its own. */
  readonly memory: MemoryBudgets;
  readonly pendingCalls: PendingCalls;
  readonly serverClock: ServerClock;
  readonly waitLoop: WaitLoop;
  readonly shutdown: Shutdown;
  readonly hooks: WorkHooks;
  readonly handlers: Handlers;
  readonly declarations: Declarations;
  /** The locks that are held now. */
  readonly holdings: Holdings;
  /** The option `stats`. */
  readonly recordsStats: boolean;
  /** Set only by `quorate/testing`. */
  crashDetector: CrashDetector | undefined;
  sandbox: SandboxMode | undefined;
  readonly #states = new Map<unknown, unknown>();
  readonly #scheduler: Scheduler;

  constructor(backend: Backend<Tx>, env: EngineEnv, options: CoordinatorOptions = {}) {
    checkCoordinatorOptions(options);
    const isRealTime = isProcessEnv(env);
    const hasRemoteLeases = isRealTime && backend.isInProcess !== true;
    this.env = env;
    this.recordsStats = options.stats !== false;
    this.warnings = new Warnings(options);
    this.values = new Values(options.codec);
    const codecUse = this.state(CodecUse);
    codecUse.allowsPlainText = options.unencoded === true;
    this.values.observer = codecUse;
    this.health = new HealthMonitor(env, backend, this.warnings);
    this.backend = monitored(backend, this.health, env, codecUse);
    const handlesSignals = hasRemoteLeases && options.handleSignals !== false;
    this.shutdown = handlesSignals ? new Shutdown(env, sigterm, sigint) : new Shutdown(env);
    this.holdings = this.shutdown.holdings;
    this.limiters = new RequestLimiters(env, backend, this.shutdown.closing);
    this.memory = memoryOf(env);
    this.pendingCalls = new PendingCalls(this.memory.calls);
    this.waitLoop = new WaitLoop(env, backend);
    this.serverClock = new ServerClock(env, this.backend);
    this.#scheduler = schedulerFor(env, backend);
    this.hooks = new WorkHooks(options, this);
    this.handlers = new Handlers(this.#scheduler, this.hooks);
    this.declarations = new Declarations(options.hotReload === true);
  }

  async prepare(): Promise<void> {
    await this.backend.prepare?.();
    await this.state(CodecUse).prepare();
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
   * Starts a callback that the application awaits, after yielding if earlier ones have used up this event-loop
   * iteration. Background handlers start through `handlers`.
   *
   * @param callers The objects whose signals cancel the wait.
   */
  runCallback<T>(callback: () => Promise<T>, ...callers: readonly Abortable[]): Promise<T> {
    return this.#scheduler.run(callback, callers);
  }
}

const UNSCHEDULED: Scheduler = { run: (work) => work() };

function schedulerFor(env: EngineEnv, { isInProcess }: Pick<Backend<never>, 'isInProcess'>): Scheduler {
  // Work takes no time in a simulation.
  if (!isProcessEnv(env)) return UNSCHEDULED;
  if (isInProcess !== true) return typeof MessageChannel === 'function' ? eventLoop : UNSCHEDULED;
  const { tasks } = env as Partial<Env>;
  return tasks === undefined ? UNSCHEDULED : new BurstLimit(tasks);
}

import type { Random } from '@quorate/env';
import { ANY, rejects, throws } from '@quorate/patterns/base';
import type { TypedCoordinator } from '../api/typed-coordinator.ts';
import { MemoryBackend } from '../backends/memory/memory-engine.ts';
import type { PgClient } from '../backends/postgres/client.ts';
import type { PgliteClient } from '../backends/postgres/driver/pglite.ts';
import type { Coordinator } from '../coordinator.ts';
import { orAborted } from '../runtime/async/or-aborted.ts';
import { EngineError, invalid, shown } from '../runtime/errors/engine-error.ts';
import { COORDINATOR_OPTIONS, type CoordinatorOptions } from '../runtime/options.ts';
import { processEnv } from '../runtime/process/process-env.ts';
import { boundary, checked, checkFrom, checkKnown, type Names } from '../runtime/validation/arguments.ts';
import { checkTimeOrMs, type PointInTime } from '../runtime/validation/times.ts';
import { type InstanceParts, SandboxInstance } from './instance.ts';
import { LocalNetwork } from './local-network.ts';
import type { SandboxDatabase } from './sql/commit-log.ts';
import { checkDatabase, SandboxSql } from './sql/sandbox-sql.ts';
import { Timeline } from './timeline.ts';

/** Options of {@link sandbox}. */
export interface SandboxOptions {
  /** The time at which the clock starts. Default: the current time. */
  readonly now?: PointInTime | number | undefined;
  /**
   * Runs every at-least-once handler again after it has succeeded, as a crash can, and replays each workflow from the
   * start after every record. Default false.
   */
  readonly repeat?: boolean | undefined;
  /**
   * How long `advance()` waits for a running handler, in milliseconds of real time. After that, the handler is assumed
   * to be waiting for the clock. Default 2,000.
   */
  readonly ioMaxMs?: number | undefined;
}

/**
 * An in-memory backend with its own clock, for an application's tests. Create it with {@link sandbox}.
 *
 * Outside `advance()`, the clock is paused for at least 250 ms, and then runs at its normal speed. So after `crash()`,
 * a call that needs the instance's locks or actors waits `ttlMs` in real time, unless you advance the clock first.
 */
export interface Sandbox<Instance = Coordinator> extends AsyncDisposable {
  /** Returns a new coordinator, which stands for one process of the application. All of them share the backend. */
  instance(options?: CoordinatorOptions): Instance;
  /** Returns the time on the sandbox's clock. `Date.now()` is not affected by the sandbox. */
  now(): Date;
  /**
   * Moves the clock forward, and runs everything that falls due, in order. It waits for running handlers before each
   * step, so they may await real I/O. `advance(0)` runs what is due now.
   */
  advance(ms: number): Promise<void>;
  /**
   * Moves the clock forward like `advance()` until the promise settles, and then settles like it. Meanwhile, the
   * default `waitMaxMs` of `result()` and `request()` does not apply.
   *
   * @example
   * const parcels = await box.result(orders.result('order-7'));
   */
  result<T>(promise: PromiseLike<T>): Promise<T>;
  /**
   * Ends an instance as `kill -9` would. Its pending calls never settle, and it stores and starts nothing more. Advance
   * the clock by `ttlMs` for its leases to expire and its work to run again elsewhere.
   */
  crash(instance: Instance): Promise<void>;
  /** Closes all instances, without waiting for their timeouts in real time, and stops the clock. Idempotent. */
  close(): Promise<void>;
}

type AllOptions = SandboxOptions & { readonly sql?: unknown };

const OPTIONS: Names<AllOptions> = { now: true, repeat: true, ioMaxMs: true, sql: true };
const METHODS = boundary<Sandbox<unknown>>('sandbox', {
  instance: throws(COORDINATOR_OPTIONS),
  now: throws(),
  advance: rejects(ANY),
  result: rejects(ANY),
  crash: rejects(ANY),
  close: rejects(),
});
const CLOSE_STEP_MS = 100;

/**
 * Creates a sandbox in which tests skip time and crash instances. It needs no fake timers.
 *
 * @example
 * const box = sandbox();
 * const reminders = box.instance().queue('reminders');
 * reminders.work(sendReminder);
 * await reminders.add('ann', { delayMs: 86_400_000 });
 * await box.advance(86_400_000);
 * await box.close();
 */
export function sandbox(options?: SandboxOptions & { readonly sql?: undefined }): Sandbox;
/**
 * Creates a sandbox whose handlers get a real `tx` of the PGlite database `sql`. Quorate's own writes commit and roll
 * back with it. It also takes the calls of a `pg` client, which ORMs make. You close the database, after the sandbox.
 *
 * @example
 * const box = sandbox({ sql: new PGlite() });
 */
export function sandbox<Own extends PgliteClient>(
  options: SandboxOptions & { readonly sql: SandboxDatabase<Own> },
): Sandbox<TypedCoordinator<PgliteClient | PgClient, Own & PgClient> & Coordinator<PgClient>>;
export function sandbox(options: AllOptions = {}): Sandbox<unknown> {
  return sandboxOn(partsOf(options));
}

/** Quorate's own tests pass parts with a seeded random source and a slower backend. */
export function sandboxOn(parts: InstanceParts): Sandbox<unknown> {
  const { timeline } = parts;
  const instances = new Map<unknown, SandboxInstance>();
  const stopped = new AbortController();
  let closing: Promise<void> | undefined;

  const checkOpen = (): void => {
    if (closing !== undefined) throw new EngineError('closed', 'the sandbox has been closed');
  };
  const close = async (): Promise<void> => {
    let isClosed = false;
    const closed = Promise.allSettled([...instances.values()].map(({ coordinator }) => coordinator.close()));
    void closed.then(() => {
      isClosed = true;
    });
    for (await timeline.advance(0); !isClosed;) await timeline.advance(CLOSE_STEP_MS);
    timeline.stop();
    parts.sql?.close();
    stopped.abort(new EngineError('closed', 'the sandbox was closed before the promise settled'));
  };
  const closeOnce = (): Promise<void> => (closing ??= close());

  const box: Sandbox<unknown> = {
    instance(instanceOptions) {
      checkOpen();
      const instance = new SandboxInstance(parts, instanceOptions);
      instances.set(instance.coordinator, instance);
      return instance.coordinator;
    },
    now: () => new Date(timeline.clock.wall()),
    async advance(ms) {
      checkOpen();
      await timeline.advance(checkFrom('ms', ms, 0));
    },
    async result(promise) {
      checkOpen();
      if (typeof promise?.then !== 'function') throw invalid(`result() needs a promise, not ${shown(promise)}`);
      return timeline.skip(orAborted(Promise.resolve(promise), stopped.signal));
    },
    async crash(coordinator) {
      checkOpen();
      const instance = instances.get(coordinator);
      if (instance === undefined) throw invalid('crash() needs a coordinator from instance() of the same sandbox');
      instance.crash();
    },
    close: closeOnce,
    [Symbol.asyncDispose]: closeOnce,
  };
  return checked(box, METHODS);
}

export function partsOf(options: AllOptions, random: Random = processEnv().random): InstanceParts {
  checkKnown('sandbox', options, OPTIONS);
  const { now = Date.now(), repeat = false, ioMaxMs = 2000 } = options;
  if (typeof repeat !== 'boolean') throw invalid(`repeat must be true or false, not ${shown(repeat)}`);
  checkFrom('ioMaxMs', ioMaxMs, 0);
  const db = options.sql === undefined ? undefined : checkDatabase(options.sql);
  const timeline = new Timeline(checkFrom('now', checkTimeOrMs('now', now), 0));
  const env = { clock: timeline.clock, timers: timeline, tasks: timeline, random };
  const backend = new MemoryBackend(env);
  const sql = db && new SandboxSql(db, env, backend, timeline, ioMaxMs);
  return { timeline, env, repeat, ioMaxMs, backend, sql, network: new LocalNetwork(timeline) };
}

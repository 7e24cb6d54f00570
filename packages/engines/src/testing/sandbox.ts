import { MemoryBackend } from '../backends/memory/memory-engine.ts';
import type { Coordinator } from '../coordinator.ts';
import { EngineError, invalid, shown } from '../runtime/errors/engine-error.ts';
import { COORDINATOR_OPTIONS, type CoordinatorOptions } from '../runtime/options.ts';
import { processEnv } from '../runtime/process/process-env.ts';
import { checkFrom, checkKnown, type Names } from '../runtime/validation/arguments.ts';
import { type InstanceParts, SandboxInstance } from './instance.ts';
import { LocalNetwork } from './local-network.ts';
import { Timeline } from './timeline.ts';

/** Options of {@link sandbox}. */
export interface SandboxOptions {
  /** The time at which the clock starts. Default: the current time. */
  readonly now?: Date | number | undefined;
  /** Runs every at-least-once handler again after it has succeeded, as a crash can. Default false. */
  readonly repeat?: boolean | undefined;
  /**
   * How long `advance()` waits for a running handler, in milliseconds of real time. After that, the handler is assumed
   * to be waiting for the clock. Default 2,000.
   */
  readonly ioMaxMs?: number | undefined;
}

/** An in-memory backend with its own clock, for an application's tests. Create it with {@link sandbox}. */
export interface Sandbox extends AsyncDisposable {
  /** Returns a new coordinator, which stands for one process of the application. All of them share the backend. */
  instance(options?: CoordinatorOptions): Coordinator;
  /** Returns the time on the sandbox's clock. `Date.now()` is not affected by the sandbox. */
  now(): Date;
  /**
   * Moves the clock forward, and runs everything that falls due, in order. It waits for running handlers before each
   * step, so they may await real I/O. `advance(0)` runs what is due now.
   */
  advance(ms: number): Promise<void>;
  /**
   * Ends an instance as `kill -9` would. Its pending calls never settle, and it stores and starts nothing more. Advance
   * the clock by `ttlMs` for its leases to expire and its work to run again elsewhere.
   */
  crash(instance: Coordinator): Promise<void>;
  /** Closes all instances, without waiting for their timeouts in real time, and stops the clock. Idempotent. */
  close(): Promise<void>;
}

const OPTIONS: Names<SandboxOptions> = { now: true, repeat: true, ioMaxMs: true };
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
export function sandbox(options: SandboxOptions = {}): Sandbox {
  const parts = partsOf(options);
  const { timeline } = parts;
  const instances = new Map<Coordinator, SandboxInstance>();
  let closing: Promise<void> | undefined;

  const checkOpen = (): void => {
    if (closing !== undefined) throw new EngineError('closed', 'the sandbox has been closed');
  };
  const close = async (): Promise<void> => {
    let isClosed = false;
    const closed = Promise.allSettled([...instances.keys()].map((instance) => instance.close()));
    void closed.then(() => {
      isClosed = true;
    });
    for (await timeline.advance(0); !isClosed; ) await timeline.advance(CLOSE_STEP_MS);
    timeline.stop();
  };
  const closeOnce = (): Promise<void> => (closing ??= close());

  return {
    instance(instanceOptions) {
      checkOpen();
      checkKnown('instance', instanceOptions, COORDINATOR_OPTIONS);
      const instance = new SandboxInstance(parts, instanceOptions);
      instances.set(instance.coordinator, instance);
      return instance.coordinator;
    },
    now: () => new Date(timeline.clock.wall()),
    async advance(ms) {
      checkOpen();
      await timeline.advance(checkFrom('ms', ms, 0));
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
}

function partsOf(options: SandboxOptions): InstanceParts {
  checkKnown('sandbox', options, OPTIONS);
  const { now = Date.now(), repeat = false, ioMaxMs = 2000 } = options;
  if (typeof repeat !== 'boolean') throw invalid(`repeat must be true or false, not ${shown(repeat)}`);
  checkFrom('ioMaxMs', ioMaxMs, 0);
  const timeline = new Timeline(checkFrom('now', now instanceof Date ? now.getTime() : now, 0));
  const env = { clock: timeline.clock, timers: timeline, tasks: timeline, random: processEnv().random };
  return { timeline, env, repeat, ioMaxMs, backend: new MemoryBackend(env), network: new LocalNetwork(timeline) };
}

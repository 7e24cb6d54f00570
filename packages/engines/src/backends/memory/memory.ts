import { Coordinator } from '../../coordinator.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { BACKEND_OPTIONS, type BackendOptions } from '../../runtime/options.ts';
import { processEnv } from '../../runtime/process/process-env.ts';
import { checkKnown } from '../../runtime/validation/arguments.ts';
import { MemoryBackend } from './memory-engine.ts';

/**
 * Creates an in-memory coordinator, for tests, simulations and single-process programs. Each call creates a separate
 * one that shares nothing with the others.
 *
 * With fake timers, create a new one after `clearAllTimers()`. Advance the clock instead of setting it, because a cron
 * job can take a minute to notice a jump. Keep advancing while a cache waits for another load, or pauses after a failed
 * one. Deno's `sanitizeOps` reports a timer that ends 100 ms after `close()`.
 *
 * @param options The common options, or just an `env`.
 * @example
 * const shared = memory();
 * await shared.lock('report').run(() => buildReport());
 */
export function memory(options: EngineEnv | BackendOptions = {}): Coordinator {
  if (isEnv(options)) return new Coordinator(new MemoryBackend(options), options);
  checkKnown('memory', options, BACKEND_OPTIONS);
  const { env = processEnv() } = options;
  return new Coordinator(new MemoryBackend(env), env, undefined, options);
}

function isEnv(value: EngineEnv | BackendOptions): value is EngineEnv {
  const { clock, timers, random } = Object(value) as Partial<EngineEnv>;
  return clock !== undefined && timers !== undefined && random !== undefined;
}

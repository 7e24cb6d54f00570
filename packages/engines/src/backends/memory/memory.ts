import { Coordinator } from '../../coordinator.ts';
import { invalid } from '../../runtime/errors/engine-error.ts';
import { ownEnv } from '../../runtime/process/process-env.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { MemoryBackend } from './memory-engine.ts';

/**
 * Creates an in-memory coordinator, for tests, simulations and single-process programs. Each call creates a separate
 * one that shares nothing with the others.
 *
 * @example
 * const shared = memory();
 * await shared.lock('report').run(() => buildReport());
 */
export function memory(env: EngineEnv = ownEnv()): Coordinator {
  if (env?.clock === undefined || env.timers === undefined || env.random === undefined)
    throw invalid(
      'memory() takes no options, only an env with clock, timers and random, such as the result of createNodeEnv()',
    );
  return new Coordinator(new MemoryBackend(env), env);
}

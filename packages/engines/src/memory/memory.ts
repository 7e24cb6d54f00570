import { Coordinator } from '../coordinator.ts';
import { invalid } from '../engine-error.ts';
import { ownEnv } from '../own-env.ts';
import type { EngineEnv } from '../world.ts';
import { MemoryBackend } from './memory-engine.ts';

/** Shared by all who are handed it, in one process. Each call makes a new one, which shares nothing with the others. */
export function memory(env: EngineEnv = ownEnv()): Coordinator {
  if (env?.clock === undefined || env.timers === undefined || env.random === undefined)
    throw invalid('memory() takes no options, only an env with clock, timers and random, as createNodeEnv() gives it');
  return new Coordinator(new MemoryBackend(env), env);
}

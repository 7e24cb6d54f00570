import type { Env } from '@quorate/env';
import { createNodeRuntime } from '@quorate/env/node';
import type { EngineEnv } from '../async/time.ts';
import { markAsProcessEnv } from './real-env.ts';

type ProcessEnv = EngineEnv & Pick<Env, 'tasks'>;

let env: ProcessEnv | undefined;

/** The clock, timers and random source of this process. Backends use it unless they are given another `env`. */
export function processEnv(): ProcessEnv {
  env ??= markAsProcessEnv(createNodeRuntime({ restsWhenIdle: true }));
  return env;
}

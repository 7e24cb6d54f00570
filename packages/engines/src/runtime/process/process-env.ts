import { createNodeEnv } from '@quorate/env/node';
import type { EngineEnv } from '../async/time.ts';
import { markAsProcessEnv } from './real-env.ts';

let env: EngineEnv | undefined;

/** The clock, timers and random source of this process. Backends use it unless they are given another `env`. */
export function processEnv(): EngineEnv {
  env ??= markAsProcessEnv(createNodeEnv({ restsWhenIdle: true }));
  return env;
}

import { createNodeEnv } from '@quorate/env/node';
import { bindToProcess } from './termination.ts';
import type { EngineEnv } from './world.ts';

let env: EngineEnv | undefined;

/** Time and chance of this process: what every engine uses unless it is given another. */
export function ownEnv(): EngineEnv {
  if (env === undefined) {
    env = createNodeEnv({ restsWhenIdle: true });
    bindToProcess(env);
  }
  return env;
}

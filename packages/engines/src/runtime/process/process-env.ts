import { createNodeEnv } from '@quorate/env/node';
import { bindToProcess } from './signals.ts';
import type { EngineEnv } from '../async/time.ts';

let env: EngineEnv | undefined;

/** Time and chance of this process: what every engine uses unless it is given another. */
export function ownEnv(): EngineEnv {
  if (env === undefined) {
    env = createNodeEnv({ restsWhenIdle: true });
    bindToProcess(env);
  }
  return env;
}

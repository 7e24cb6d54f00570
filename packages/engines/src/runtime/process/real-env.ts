/** Tells the real process from a simulation. Separate from process-env.ts, which needs Node.js modules. */
import type { EngineEnv } from '../async/time.ts';

const real = new WeakSet<EngineEnv>();

/** Declares that `env` runs in real time, and that its leases outlive this process. */
export function markAsProcessEnv<E extends EngineEnv>(env: E): E {
  if (typeof globalThis.process?.kill === 'function') real.add(env);
  return env;
}

export const isProcessEnv = (env: EngineEnv): boolean => real.has(env);

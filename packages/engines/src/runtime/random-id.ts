import type { EngineEnv } from './async/time.ts';

/** Returns 96 random bits as hexadecimal digits. */
export function randomId(env: EngineEnv): string {
  return env.random.stream('engine attempts').fill(new Uint8Array(12)).toHex();
}

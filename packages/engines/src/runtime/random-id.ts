import type { EngineEnv } from './async/time.ts';

/** Allocating these bytes would take longer than drawing them. */
const scratch = /* @__PURE__ */ new Uint8Array(12);

/** Returns 96 random bits as hexadecimal digits. */
export function randomId(env: EngineEnv): string {
  return env.random.stream('engine attempts').fill(scratch).toHex();
}

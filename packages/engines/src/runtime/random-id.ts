import type { EngineEnv } from './async/time.ts';

const HEX_BYTES = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'));

/** Returns 96 random bits as hexadecimal digits. */
export function randomId(env: EngineEnv): string {
  return hex(env.random.stream('engine attempts').fill(new Uint8Array(12)));
}

export function hex(bytes: Uint8Array): string {
  let text = '';
  for (const byte of bytes) text += HEX_BYTES[byte];
  return text;
}

/** The time of a coordinator: its environment, delays and timeouts. */
import type { Env } from '@quorate/env';
import { sendRequest } from './pending-request.ts';

export { sleep, sleepUnlessAborted } from '@quorate/env/async';

/** The clock, timers and random source of a coordinator. Pass a simulation's `Env` to run in virtual time. */
export type EngineEnv = Pick<Env, 'clock' | 'timers' | 'random'>;

/** Rejects with `timed-out` unless `call` settles in time. The call is not cancelled, so the outcome is `unknown`. */
export function withTimeout<T>(
  env: EngineEnv,
  timeoutMs: number,
  what: string,
  call: () => Promise<T>,
  why?: string,
): Promise<T> {
  return sendRequest(env, { what, timeoutMs, why }, call);
}

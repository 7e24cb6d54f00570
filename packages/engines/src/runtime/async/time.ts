/** The timeout error of a coordinator. The mechanisms are in `@quorate/env/async`. */
import type { Env } from '@quorate/env';
import { withTimeout as withPlainTimeout } from '@quorate/env/async';
import type { Instant } from '@quorate/patterns/base';
import { EngineError } from '../errors/engine-error.ts';

export { sleep, sleepUnlessAborted } from '@quorate/env/async';

/** The clock, timers and random source of a coordinator. Pass a simulation's `Env` to run in virtual time. */
export type EngineEnv = Pick<Env, 'clock' | 'timers' | 'random'>;

/** A timer that fires this late shows that the process was paused. */
const PAUSED_MS = 1000;

/** A suffix for the message of a timeout that fired long after its `deadline`. The server may not be at fault. */
export function pauseNote(env: EngineEnv, deadline: Instant): string {
  return env.clock.monotonic() - deadline > PAUSED_MS ? '; this process was paused during that time' : '';
}

const NO_RESPONSE = 'the server is not responding, or the client has no free connection';

/** Rejects with `timed-out` unless `call` settles in time. The call is not cancelled, so the outcome is `unknown`. */
export function withTimeout<T>(
  env: EngineEnv,
  timeoutMs: number,
  what: string,
  call: () => Promise<T>,
  why?: string,
): Promise<T> {
  return withPlainTimeout(env, timeoutMs, call, (deadline) => {
    const message = `${what}: no response within ${timeoutMs} ms: ${why ?? NO_RESPONSE}${pauseNote(env, deadline)}`;
    return new EngineError('timed-out', message, { reason: why === undefined ? 'no-response' : undefined });
  });
}

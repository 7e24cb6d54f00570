/** Timeouts and delays on the timers of an `Env`. None of them leaves a timer or a listener behind. */
import type { Env } from '@quorate/env';
import { Instant, offAbort, onAbort } from '@quorate/patterns/base';
import { EngineError } from '../errors/engine-error.ts';

/** The clock, timers and random source of a coordinator. Pass a simulation's `Env` to run in virtual time. */
export type EngineEnv = Pick<Env, 'clock' | 'timers' | 'random'>;

type Signals = readonly (AbortSignal | undefined)[];

/** A timer that fires this late shows that the process was paused. */
const PAUSED_MS = 1000;

/** A suffix for the message of a timeout that fired long after its `deadline`. The server may not be at fault. */
export function pauseNote(env: EngineEnv, deadline: Instant): string {
  return env.clock.monotonic() - deadline > PAUSED_MS ? '; this process was paused during that time' : '';
}

/** Rejects with `timed-out` unless `call` settles in time. The call is not cancelled, so the outcome is `unknown`. */
export function withTimeout<T>(
  env: EngineEnv,
  timeoutMs: number,
  what: string,
  call: () => Promise<T>,
  why = 'the server is not responding, or the client has no free connection',
): Promise<T> {
  return new Promise<T>((resolve, reject) => {
    const deadline = Instant.add(env.clock.monotonic(), timeoutMs);
    const timer = env.timers.at(deadline, () => {
      const message = `${what}: no response within ${timeoutMs} ms: ${why}${pauseNote(env, deadline)}`;
      reject(new EngineError('timed-out', message));
    });
    // The inner promise turns a synchronous throw into a rejection.
    new Promise<T>((done) => done(call())).then(resolve, reject).finally(() => timer[Symbol.dispose]());
  });
}

/** Resolves after `ms`, or rejects with the reason of the first signal that aborts. */
export function sleep(env: EngineEnv, ms: number, ...signals: Signals): Promise<void> {
  const slept = sleepUnlessAborted(env, ms, ...signals);
  if (signals.length === 0) return slept;
  return slept.then(() => {
    for (const signal of signals) signal?.throwIfAborted();
  });
}

/** Resolves after `ms`, or as soon as one of `signals` aborts. */
export function sleepUnlessAborted(env: EngineEnv, ms: number, ...signals: Signals): Promise<void> {
  return new Promise((resolve) => {
    if (signals.some((signal) => signal?.aborted)) return resolve();
    const listener = {
      handleEvent(): void {
        timer[Symbol.dispose]();
        for (const signal of signals) offAbort(signal, listener);
        resolve();
      },
    };
    const timer = env.timers.at(Instant.add(env.clock.monotonic(), ms), listener.handleEvent);
    for (const signal of signals) onAbort(signal, listener);
  });
}

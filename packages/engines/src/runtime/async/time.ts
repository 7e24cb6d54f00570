/** Time and chance for everything above the ports. */
import type { Env } from '@quorate/env';
import { Instant, offAbort, onAbort } from '@quorate/patterns/base';
import { EngineError } from '../errors/engine-error.ts';

/** The clock, timers and random source of a coordinator. Pass a simulation's `Env` to run in virtual time. */
export type EngineEnv = Pick<Env, 'clock' | 'timers' | 'random'>;

/** A timer is not so late in a process that runs. */
const STALL_MS = 1000;

/** 96 bits as hex digits. */
export function drawId(env: EngineEnv): string {
  const bytes = env.random.stream('engine attempts').fill(new Uint8Array(12));
  return hex(bytes);
}

const DIGITS = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'));

export function hex(bytes: Uint8Array): string {
  let text = '';
  for (const byte of bytes) text += DIGITS[byte];
  return text;
}

/** What a time-out that was due at `deadline` adds to its message: the server may be innocent. */
export function stallSince(env: EngineEnv, deadline: Instant): string {
  return env.clock.monotonic() - deadline > STALL_MS ? '; this process was paused during that time' : '';
}

/**
 * What `call` gives, or a rejection with `timed-out` when that takes too long. The call cannot be taken back: `outcome` is unknown. Its timer does not
 * outlive it.
 */
export function limited<T>(
  env: EngineEnv,
  limitMs: number,
  what: string,
  call: () => Promise<T>,
  why = 'the server is not responding, or the client has no free connection',
): Promise<T> {
  return new Promise<T>((resolve, reject) => {
    const deadline = Instant.add(env.clock.monotonic(), limitMs);
    const timer = env.timers.at(deadline, () => {
      const message = `${what}: no response within ${limitMs} ms: ${why}${stallSince(env, deadline)}`;
      reject(new EngineError('timed-out', message));
    });
    // Also when it throws instead of rejecting.
    new Promise<T>((done) => done(call())).then(resolve, reject).finally(() => timer[Symbol.dispose]());
  });
}

/** Rejects with the reason of a signal that aborts meanwhile. Leaves no timer and no listener behind. */
export async function wait(
  env: EngineEnv,
  ms: number,
  ...signals: readonly (AbortSignal | undefined)[]
): Promise<void> {
  for (const each of signals) each?.throwIfAborted();
  const abort = { handleEvent: (): void => {} };
  let timer: Disposable | undefined;
  await new Promise<void>((resolve) => {
    abort.handleEvent = resolve;
    for (const each of signals) onAbort(each, abort);
    timer = env.timers.at(Instant.add(env.clock.monotonic(), ms), resolve);
  });
  timer?.[Symbol.dispose]();
  for (const each of signals) offAbort(each, abort);
  for (const each of signals) each?.throwIfAborted();
}

export function pause(env: EngineEnv, ms: number): Promise<void> {
  return new Promise((resolve) => {
    env.timers.at(Instant.add(env.clock.monotonic(), ms), resolve);
  });
}

/** A pause that ends early when one of `signals` aborts. Leaves no timer and no listener behind. */
export function rest(env: EngineEnv, ms: number, ...signals: readonly (AbortSignal | undefined)[]): Promise<void> {
  return new Promise((resolve) => {
    const end = { handleEvent: () => done() };
    const timer = env.timers.at(Instant.add(env.clock.monotonic(), ms), () => done());
    const done = (): void => {
      timer[Symbol.dispose]();
      for (const signal of signals) offAbort(signal, end);
      resolve();
    };
    if (signals.some((signal) => signal?.aborted)) done();
    else for (const signal of signals) onAbort(signal, end);
  });
}

type Follower = (end: PromiseSettledResult<unknown>) => void;

const followers = new WeakMap<Promise<unknown>, Set<Follower>>();

/** What was given to `then` cannot be taken back, and a promise may be pending for hours. */
function followersOf(promise: Promise<unknown>): Set<Follower> {
  const known = followers.get(promise);
  if (known !== undefined) return known;
  const all = new Set<Follower>();
  followers.set(promise, all);
  const tell: Follower = (end) => {
    followers.delete(promise);
    for (const each of all) each(end);
  };
  promise.then(
    (value) => tell({ status: 'fulfilled', value }),
    (reason: unknown) => tell({ status: 'rejected', reason }),
  );
  return all;
}

/** What `promise` gives, or the reason of `signal` when that aborts before. */
export function orAborted<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return promise;
  return new Promise<T>((resolve, reject) => {
    const all = followersOf(promise);
    const abort = { handleEvent: () => settle({ status: 'rejected', reason: signal.reason }) };
    const settle: Follower = (end) => {
      all.delete(settle);
      offAbort(signal, abort);
      if (end.status === 'fulfilled') resolve(end.value as T);
      else reject(end.reason);
    };
    all.add(settle);
    if (signal.aborted) abort.handleEvent();
    else onAbort(signal, abort);
  });
}

/** Of a second, then twice as long each time, up to about `maxMs`. They differ by a quarter either way: else what has failed together would come again together, and fail. */
export function spreadPauseMs(env: EngineEnv, attempt: number, maxMs: number): number {
  const seconds = Math.min(maxMs / 1000, 2 ** (attempt - 1));
  // Whole seconds: what comes in the same one shares its requests.
  return 1000 * Math.round(seconds * (0.75 + env.random.stream('engine retries').float() / 2));
}

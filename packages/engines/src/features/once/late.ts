import { sleep, sleepUnlessAborted, withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { DENIED_MS, isDenied } from '../../runtime/errors/classify.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { REQUEST_TIMEOUT_MS } from '../../runtime/intercept.ts';
import type { LockHandle } from '../lock/lock-handle.ts';

const AGAIN_MS = 1000;
/** Ten minutes. */
const ATTEMPTS_MAX = 600;

/** Between two attempts to keep an answer while its lease lasts: short for as long as a caller commonly waits. */
const againMs = (attempt: number): number => (attempt < 200 ? 50 : AGAIN_MS);

export const mayPass = (error: unknown): boolean => error instanceof EngineError && error.retryable;

/** Attempts at `write`, each with a time limit. The late success of one that was given up counts. */
export function attemptsAt<Tx, T>(context: Context<Tx>, name: string, write: () => Promise<T>): () => Promise<T> {
  let [isFirst, isDone] = [true, false];
  let succeed: (result: T) => void;
  const success = new Promise<T>((resolve) => {
    succeed = resolve;
  });
  const send = async (): Promise<T> => {
    succeed(await write());
    isDone = true;
    return success;
  };
  const attempt = (): Promise<T> =>
    isDone ? success : withTimeout(context.env, REQUEST_TIMEOUT_MS, `storing the result of ${name}`, send);
  return () => {
    if (!isFirst) return Promise.race([success, context.limiters.retries.run(attempt)]);
    isFirst = false;
    return attempt();
  };
}

/** For as long as `held` lasts. When it gives up on what may still pass, it calls `later`, and rejects. */
export async function tellInTime<Tx>(
  { env }: Context<Tx>,
  held: LockHandle<Tx>,
  tell: () => Promise<unknown>,
  bytes: number,
  later: () => void,
): Promise<void> {
  const since = env.clock.monotonic();
  for (let attempt = 0; ; attempt++) {
    try {
      return void (await tell());
    } catch (error) {
      if (!mayPass(error) && !isDenied(error, bytes)) throw error;
      if (held.hasEnded || (isDenied(error, bytes) && env.clock.monotonic() - since > DENIED_MS)) {
        later();
        throw error;
      }
    }
    await sleep(env, againMs(attempt));
  }
}

/** For what an engine that was away has to hear, when no caller waits for that any more. Never rejects. */
export async function tellLate<Tx>(
  { env, shutdown }: Context<Tx>,
  tell: () => Promise<unknown>,
  bytes: number = 0,
): Promise<void> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX && !shutdown.closing.aborted; attempt++) {
    try {
      return void (await tell());
    } catch (error) {
      if (!mayPass(error) && !isDenied(error, bytes)) return;
    }
    await sleepUnlessAborted(env, AGAIN_MS, shutdown.closing);
  }
}

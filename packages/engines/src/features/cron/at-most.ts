import { fieldOf, Instant } from '@quorate/patterns/base';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { LockHandle } from '../lock/lock-handle.ts';

export interface Bounds {
  readonly maxMs: number;
  /** For coming to an end once it was asked to. */
  readonly graceMs: number;
  /** The reason of the signal, and the error. */
  readonly late: EngineError;
}

/** What `work` gives under a lock, unless that takes too long: then it is asked to stop, and if it does not, nobody waits for it any more. */
export async function atMost<T, Tx>(
  env: EngineEnv,
  held: LockHandle<Tx>,
  { maxMs, graceMs, late }: Bounds,
  work: () => Promise<T>,
): Promise<T> {
  let timer: Disposable | undefined;
  const after = (ms: number, then: () => void): void => {
    timer = env.timers.at(Instant.add(env.clock.monotonic(), ms), then);
  };
  const left = new Promise<never>((_, reject) => {
    after(maxMs, () => {
      held.interrupt(late);
      after(graceMs, () => reject(late));
    });
  });
  try {
    return await Promise.race([work(), left]);
  } catch (error) {
    if (held.signal.reason !== late) throw error;
    // Whatever it makes of its signal.
    if (error === late || fieldOf(error, 'cause') === late) throw late;
    const retryAfterMs = fieldOf(error, 'retryAfterMs') as number;
    throw new EngineError(late.code, late.message, { cause: error, retryAfterMs });
  } finally {
    timer?.[Symbol.dispose]();
  }
}

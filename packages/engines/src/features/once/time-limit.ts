import { Instant } from '@quorate/patterns/base';
import { type EngineEnv, pauseNote } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

export interface TimeLimit {
  /** Rejects when the time is up. */
  readonly reached: Promise<never>;
  /** Throws when it was. */
  check(): void;
  /** From now on there is none. Throws when it was reached before. */
  end(): void;
}

/**
 * Pools that have no connection left let their callers wait, most of them for ever; and who has it may be waiting here. What comes after the limit is rolled back before
 * anything is done.
 */
export function timeLimit(env: EngineEnv, limitMs: number, key: string): TimeLimit {
  const deadline = Instant.add(env.clock.monotonic(), limitMs);
  let error: EngineError | undefined;
  let timer: Disposable;
  const reached = new Promise<never>((_, reject) => {
    timer = env.timers.at(deadline, () => {
      const advice = pauseNote(env, deadline) || '. Increase the pool size, and use only tx inside once()';
      const message = `${key}: the pool had no free connection, or the server did not respond, for ${limitMs} ms: this call had no effect${advice}`;
      error = new EngineError('timed-out', message, { outcome: 'not-applied' });
      reject(error);
    });
  });
  const check = (): void => {
    if (error !== undefined) throw error;
  };
  return {
    reached,
    check,
    end() {
      timer[Symbol.dispose]();
      check();
    },
  };
}

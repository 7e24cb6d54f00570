import { offAbort, onAbort } from '@quorate/patterns/base';
import { sleep } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { isDenied } from '../../runtime/errors/classify.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

/** Until the end of a run is written down, another instance may take it for cut off. */
const TELL_AGAIN_MS = 400;
const ATTEMPTS_MIN = 4;
/** About a minute. */
const DENIALS_MAX = 150;

interface Telling {
  write(): Promise<unknown>;
  pauseMs(failures: number): number;
  isLate(): boolean;
  /** Called once at most. */
  givenUp(cause: EngineError): void;
}

/** Writes down the end of a run, through an outage. Who still tries at `closed` says so within that event: the process may end right after it. */
export async function tellEnd<Tx>(context: Context<Tx>, telling: Telling): Promise<void> {
  const { closed } = context.shutdown;
  let last: EngineError | undefined;
  let hasTold = false;
  let denials = 0;
  const giveUp = {
    handleEvent(): void {
      if (!hasTold)
        telling.givenUp(last ?? new EngineError('timed-out', 'the backend did not respond before close() ended'));
      hasTold = true;
    },
  };
  if (!closed.aborted) onAbort(closed, giveUp);
  try {
    for (let attempt = 1; ; attempt++) {
      try {
        return void (await (attempt === 1 ? telling.write() : context.limiters.retries.run(telling.write)));
      } catch (error) {
        if (!(error instanceof EngineError)) throw error;
        if (!error.retryable && !(isDenied(error) && ++denials < DENIALS_MAX)) throw error;
        last = error;
      }
      if (attempt >= ATTEMPTS_MIN && (closed.aborted || telling.isLate())) return giveUp.handleEvent();
      await sleep(context.env, Math.min(telling.pauseMs(attempt), TELL_AGAIN_MS));
    }
  } finally {
    offAbort(closed, giveUp);
  }
}

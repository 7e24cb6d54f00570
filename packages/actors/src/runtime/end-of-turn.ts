import type { Env } from '@quorate/env';

/** Returns a function that schedules `flush` for the end of the event-loop turn, once however often it is called. */
export function atEndOfTurn(env: Env, flush: () => void): () => void {
  let isScheduled = false;
  const run = (): void => {
    isScheduled = false;
    flush();
  };
  return () => {
    if (!isScheduled) env.tasks.defer(run);
    isScheduled = true;
  };
}

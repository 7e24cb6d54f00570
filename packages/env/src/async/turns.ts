import type { Env } from '../env.ts';

/** Resolves after the event loop has handled pending input. */
export function nextTurn(env: Pick<Env, 'tasks'>): Promise<void> {
  return new Promise((resolve) => env.tasks.defer(resolve));
}

/** Runs `task` after the code that is running now, and before any timer or I/O. */
export function nextMicrotask(task: () => void): void {
  void Promise.resolve().then(task);
}

/** Returns a function that schedules `flush` for the end of the event-loop turn, once however often it is called. */
export function atEndOfTurn(env: Pick<Env, 'tasks'>, flush: () => void): () => void {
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

/** Files that are read again and again must not take the few threads with which a process does all its work on files. */
import { constants } from 'node:fs';
import { native } from './native-timers.ts';

/** Nobody writes to a named pipe a second time. */
export const WITHOUT_WAITING: number = constants.O_RDONLY | constants.O_NONBLOCK;

/** One at a time: a mount may hang. Keeps no process alive. */
export function rereadEvery(ms: number, read: () => Promise<void>): ReturnType<typeof setInterval> {
  let isReading = false;
  const look = (): void => {
    if (isReading) return;
    isReading = true;
    void read().finally(() => {
      isReading = false;
    });
  };
  return native.setInterval(look, ms).unref();
}

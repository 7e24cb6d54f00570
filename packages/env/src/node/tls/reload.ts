/** Helpers for reloading files periodically without exhausting the thread pool that all file I/O shares. */
import { constants } from 'node:fs';
import { native } from '../time/native-timers.ts';

/** Non-blocking open flags. A blocking reopen of a named pipe would wait forever for a second writer. */
export const NONBLOCKING_READ: number = constants.O_RDONLY | constants.O_NONBLOCK;

/** Calls `read` every `ms`, unless the previous call is still running (a mount can hang). The timer is unreferenced. */
export function reloadEvery(ms: number, read: () => Promise<void>): ReturnType<typeof setInterval> {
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

import { native } from '../time/native-timers.ts';
import { errnoOf } from './disk-errors.ts';

const RETRY_MS = 50;
/** With `RETRY_MS` between attempts, this allows ten seconds in total. */
const ATTEMPTS_MAX = 200;

/**
 * Calls `open`, retrying while the process is out of file descriptors. A burst of application sockets can exhaust them
 * briefly, and the write-ahead log treats any failure as fatal.
 */
export async function withDescriptor<T>(open: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await open();
    } catch (cause) {
      if (!['EMFILE', 'ENFILE'].includes(errnoOf(cause)) || attempt === ATTEMPTS_MAX) throw cause;
    }
    await new Promise((resolve) => native.setTimeout(resolve, RETRY_MS));
  }
}

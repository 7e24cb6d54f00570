import { errnoOf } from './disk-errors.ts';
import { native } from './native-timers.ts';

const AGAIN_MS = 50;
/** Ten seconds. */
const ATTEMPTS_MAX = 200;

/** Waits a while for one: a burst of the application's sockets may have taken all, and to a log each failure is final. */
export async function withDescriptor<T>(open: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await open();
    } catch (cause) {
      if (!['EMFILE', 'ENFILE'].includes(errnoOf(cause)) || attempt === ATTEMPTS_MAX) throw cause;
    }
    await new Promise((resolve) => native.setTimeout(resolve, AGAIN_MS));
  }
}

import { EngineError } from './engine-error.ts';
import { AT_A_TIME, Pace } from './pace.ts';
import { endOf } from './settled.ts';
import type { EngineEnv } from './world.ts';

/** While calls take less, more are let go at a time: an engine may be far away, and yet have room. */
const QUICK_MS = 1000;
/** A client keeps what has timed out, and sends it later. */
const IN_SILENCE = 2;

/** A `Pace` for what the application calls by the thousand, and nobody repeats: so each has all its time, and an error of its own. */
export class Calls {
  readonly #pace = new Pace();
  #answeredAt = Number.NEGATIVE_INFINITY;
  #isSilent = false;

  /** `timeoutMs`: who has waited so long without an answer to anybody is not sent any more. */
  async run<T>({ clock }: EngineEnv, what: string, timeoutMs: number, call: () => Promise<T>): Promise<T> {
    const [pace, cameAt] = [this.#pace, clock.monotonic()];
    const inTurn = async (): Promise<T> => {
      const begunAt = clock.monotonic();
      if (this.#isSilent && begunAt - Math.max(cameAt, this.#answeredAt) >= timeoutMs) {
        const message = `${what}: not begun, since calls before it have had no answer within ${timeoutMs} ms`;
        throw new EngineError('timed-out', message, { outcome: 'not-applied' });
      }
      let isSilent = false;
      try {
        return await call();
      } catch (error) {
        isSilent = error instanceof EngineError && error.code === 'timed-out';
        throw error;
      } finally {
        this.#isSilent = isSilent;
        if (!isSilent) this.#answeredAt = clock.monotonic();
        const hasRoom = !isSilent && clock.monotonic() - begunAt < QUICK_MS;
        pace.size = Math.max(isSilent ? IN_SILENCE : AT_A_TIME, pace.size + (hasRoom && pace.hasWaiters ? 0.5 : -1));
      }
    };
    const end = await pace.run(() => endOf(inTurn()));
    if (end.status === 'rejected') throw end.reason;
    return end.value;
  }
}

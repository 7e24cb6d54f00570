/**
 * A step may be what ends its process. All that run beside it die with it, are taken up together, and would use up their attempts together. So those whose last two starts were cut
 * off go on one at a time, and the next death counts against one.
 */
import { type EngineEnv, sleepUnlessAborted } from '../../runtime/async/time.ts';

/** Then the next begins beside it: a step may take hours. */
const ALONE_MS = 5000;

export class Suspects {
  #last: Promise<void> = Promise.resolve();

  /** Resolves when the saga of these records may go on, with what is to be called when its step has ended. */
  async turn(env: EngineEnv, records: readonly { readonly kind: string }[], stop: AbortSignal): Promise<() => void> {
    if (!records.slice(-2).every(({ kind }) => kind === 'started')) return () => {};
    const ended = new AbortController();
    const before = this.#last;
    this.#last = before.then(() => sleepUnlessAborted(env, ALONE_MS, ended.signal, stop));
    await before;
    return () => ended.abort();
  }
}

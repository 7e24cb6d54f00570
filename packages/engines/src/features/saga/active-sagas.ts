import { PendingSet } from '../../runtime/async/pending-set.ts';
import type { Context } from '../../runtime/context.ts';

/** The sagas of one coordinator that `close({ jobsMs })` waits for. Those that wait for a retry are not among them. */
export class ActiveSagas {
  readonly #active = new PendingSet<object>();

  constructor({ shutdown }: Context<unknown>) {
    shutdown.join({ running: { jobsMs: this.#active } });
  }

  async during<T>(saga: object, work: () => Promise<T>): Promise<T> {
    this.#active.add(saga);
    try {
      return await work();
    } finally {
      this.#active.delete(saga);
    }
  }

  /** Call this only within `during`. `wait` must not reject. */
  async exceptDuring<T>(saga: object, wait: Promise<T>): Promise<T> {
    this.#active.delete(saga);
    const result = await wait;
    this.#active.add(saga);
    return result;
  }
}

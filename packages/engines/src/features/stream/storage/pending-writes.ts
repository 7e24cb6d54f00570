import { PendingSet } from '../../../runtime/async/pending-set.ts';
import type { Context } from '../../../runtime/context.ts';

/** The requests of a coordinator's streams that `close()` waits for. */
export class PendingWrites {
  readonly #all = new PendingSet<Promise<unknown>>();

  constructor({ shutdown }: Context<unknown>) {
    shutdown.join({ flush: () => (this.#all.size === 0 ? undefined : this.#all.emptied()) });
  }

  track<T>(write: Promise<T>): Promise<T> {
    const end = (): unknown => this.#all.delete(write);
    this.#all.add(write);
    write.then(end, end);
    return write;
  }
}

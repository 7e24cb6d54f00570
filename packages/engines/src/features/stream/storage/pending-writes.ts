import { PendingSet } from '../../../runtime/async/pending-set.ts';
import type { Context } from '../../../runtime/context.ts';

/** The requests of a coordinator's streams that `close()` waits for. */
export class PendingWrites {
  readonly #all = new PendingSet<Promise<unknown>>();

  constructor({ shutdown }: Context<unknown>) {
    shutdown.join({ flush: () => (this.#all.size === 0 ? undefined : this.#all.emptied()) });
  }

  /** Makes `close()` wait until `leave` is called. */
  enter(write: Promise<unknown>): void {
    this.#all.add(write);
  }

  leave(write: Promise<unknown>): void {
    this.#all.delete(write);
  }

  track<T>(write: Promise<T>): Promise<T> {
    const end = (): void => this.leave(write);
    this.enter(write);
    write.then(end, end);
    return write;
  }
}

/** Calls of one process about one key count in their order: so those that come after a write that waits for its session wait too. Not after a read, which is to hold up nobody. */
import { nameOf, type RecordName } from './entry.ts';

export class WaitingWrites {
  /** Of each key: resolves when the last one that waits has been done, or has failed. */
  readonly #last: Map<string, Promise<unknown>> = new Map();

  /** What a call has to wait for, with its session's `behind`; undefined when that is nothing. The call must be done as soon as this resolves. */
  turn(kind: 'read' | 'write', key: RecordName, behind: Promise<void> | undefined): Promise<unknown> | undefined {
    if (behind === undefined && this.#last.size === 0) return undefined;
    const name = nameOf(key);
    const earlier = this.#last.get(name);
    if (earlier === undefined && (behind === undefined || kind === 'read')) return behind;
    const turn = Promise.all([earlier, behind]);
    const last = Promise.allSettled([earlier, kind === 'write' || behind === undefined ? turn : undefined]);
    this.#last.set(name, last);
    void last.then(() => this.#last.get(name) === last && this.#last.delete(name));
    return turn;
  }
}

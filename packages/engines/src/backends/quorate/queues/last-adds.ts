/**
 * Lets a queue's only producer add a job without reading first, which saves three requests and a round trip to the
 * quorum. Those reads find a position, the backlog and the waiting claims. All three follow from the process's previous
 * add, as long as nothing has woken the queue since and no worker has begun to wait. The write itself checks that.
 */
import { LruMap } from '@quorate/patterns/resilience';

const QUEUES_MAX = 1000;
/** The backlog is counted at least this often. */
const COUNT_AGE_MAX_MS = 1000;
/** A failed check costs a write. After each, more adds read first, up to this many. */
const PENALTY_MAX = 256;
const PENALTY_MIN = 4;

/** What a process knows after it has added a job. */
export interface LastAdd {
  /** The revision of that write. */
  readonly revision: number;
  /** The backlog that was counted at `countedAt`, plus the jobs that the process has added since. */
  readonly backlog: number;
  /** By the wall clock. */
  readonly countedAt: number;
}

/** The last add to one queue. */
export class AddHistory {
  #last: LastAdd | undefined;
  #penalty = 0;
  #readsLeft = 0;

  /** Returns the last add if the next one should rely on it. Only one request can, because it wakes the queue. */
  take(now: number): LastAdd | undefined {
    const last = this.#last;
    this.#last = undefined;
    if (last === undefined || Math.abs(now - last.countedAt) >= COUNT_AGE_MAX_MS) return undefined;
    if (this.#readsLeft === 0) return last;
    this.#readsLeft -= 1;
    return undefined;
  }

  added(last: LastAdd): void {
    this.#last = last;
  }

  /** Reports whether the result of `take` was still true. */
  checked(wasTrue: boolean): void {
    this.#penalty = wasTrue ? Math.max(0, this.#penalty - 1) : Math.min(PENALTY_MAX, 2 * this.#penalty + PENALTY_MIN);
    if (!wasTrue) this.#readsLeft = this.#penalty;
  }
}

export class LastAdds {
  readonly #byQueue = new LruMap<AddHistory>(QUEUES_MAX);

  of(queue: string): AddHistory {
    const history = this.#byQueue.get(queue) ?? new AddHistory();
    this.#byQueue.set(queue, history);
    return history;
  }
}

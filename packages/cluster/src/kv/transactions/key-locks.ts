/**
 * Queues the transactions of one process that update the same keys. Without it, each commit on a hot key would make all
 * concurrent attempts fail. These locks only save work: the store validates every commit regardless.
 *
 * A request gets all its keys at once, so there is no deadlock. It may overtake older requests that wait for other
 * keys, but each of those only a bounded number of times, so none starves.
 */

const OVERTAKES_MAX = 16;
/** How many waiters of a key are considered when it becomes free. */
const CANDIDATES_MAX = 32;

export interface LockRequest {
  readonly keys: readonly string[];
  readonly onGranted: (() => void) | undefined;
  timesOvertaken: number;
}

interface KeyLock {
  holder: LockRequest | undefined;
  /** Oldest first. Undefined while nobody has waited, which is the usual case. */
  waiters: Set<LockRequest> | undefined;
}

const oldestWaiter = ({ waiters }: KeyLock): LockRequest | undefined => waiters?.values().next().value;

export class KeyLocks {
  /** Invariant: every entry has a holder or a waiter. */
  readonly #locks = new Map<string, KeyLock>();

  /** Acquires the keys if nobody holds or waits for any of them. */
  tryAcquire(keys: readonly string[]): LockRequest | undefined {
    if (keys.some((key) => this.#locks.has(key))) return undefined;
    const request = { keys, onGranted: undefined, timesOvertaken: 0 };
    for (const key of keys) this.#locks.set(key, { holder: request, waiters: undefined });
    return request;
  }

  /** Queues a request. `onGranted` may be called before this returns. */
  acquire(keys: readonly string[], onGranted: () => void): LockRequest {
    const request = { keys, onGranted, timesOvertaken: 0 };
    for (const key of keys) {
      const lock = this.#locks.get(key) ?? { holder: undefined, waiters: undefined };
      lock.waiters = (lock.waiters ?? new Set<LockRequest>()).add(request);
      this.#locks.set(key, lock);
    }
    this.#tryGrant(request);
    return request;
  }

  /** Releases a request's keys, or withdraws it if it is still waiting. */
  release(request: LockRequest): void {
    const contended: KeyLock[] = [];
    for (const key of request.keys) {
      const lock = this.#locks.get(key)!;
      if (lock.holder === request) lock.holder = undefined;
      lock.waiters?.delete(request);
      if (lock.waiters?.size) contended.push(lock);
      else if (lock.holder === undefined) this.#locks.delete(key);
    }
    for (const lock of contended) {
      let candidates = CANDIDATES_MAX;
      for (const waiter of lock.waiters!) {
        if (lock.holder !== undefined || candidates-- === 0) break;
        this.#tryGrant(waiter);
      }
    }
  }

  #tryGrant(request: LockRequest): void {
    const locks = request.keys.map((key) => this.#locks.get(key)!);
    if (locks.some(({ holder }) => holder !== undefined)) return;
    const overtaken = locks.map((lock) => oldestWaiter(lock)!).filter((oldest) => oldest !== request);
    if (overtaken.some(({ timesOvertaken }) => timesOvertaken >= OVERTAKES_MAX)) return;
    for (const oldest of overtaken) oldest.timesOvertaken += 1;
    for (const lock of locks) {
      lock.holder = request;
      lock.waiters!.delete(request);
    }
    request.onGranted?.();
  }
}

import { offAbort, onAbort } from '@quorate/patterns/base';
import { LruMap } from '@quorate/patterns/resilience';
import { RESOLVED } from '../../runtime/async/promise-of.ts';
import type { Shutdown } from '../../runtime/shutdown.ts';

/** Waiters in other processes poll at least once within this time after a release. */
const YIELD_MS = 50;
const CONTENDED_MAX = 10_000;
/** A waiter with this much time left is never skipped. */
const NEEDED_MAX_MS = 250;
/** The estimate of the time needed decays by this factor with each success, so one slow response is soon forgotten. */
const NEEDED_DECAY = 0.9;

interface Waiter {
  readonly signal: AbortSignal | undefined;
  proceed(): void;
}

interface Queue {
  readonly waiters: Waiter[];
  /** The caller at the head, and how much time it had left when it got there. */
  head?: Waiter & { readonly hadMs: number };
  /** Less time than this has proved too little to acquire the lock. */
  neededMs: number;
  /** Whether the head is waiting for another process, rather than for a response. */
  isHeldElsewhere: boolean;
  /** The error of the head's last request, until one succeeds. */
  failure?: Error | undefined;
}

/**
 * One FIFO queue per lock name, for the callers in this process. Only the head of a queue contacts the backend, so a
 * thousand waiters cost one request at a time and no connection. The head stays in place while it holds the lock.
 */
export class WaitQueues {
  /** Counts responses and releases, so that a caller that timed out can tell a slow queue from a silent backend. */
  progress = 0;
  readonly #shutdown: Shutdown;
  readonly #queues = new Map<string, Queue>();
  readonly #deadlines = new WeakMap<AbortSignal, () => number>();
  /** When this process last released each lock that others were waiting for. */
  readonly #contended = new LruMap<number>(CONTENDED_MAX);

  constructor({ shutdown }: { readonly shutdown: Shutdown }) {
    this.#shutdown = shutdown;
  }

  isEmpty(name: string): boolean {
    return !this.#queues.has(name);
  }

  /** Whether any caller is queued behind the head. */
  hasWaiters(name: string): boolean {
    return (this.#queues.get(name)?.waiters.length ?? 0) > 0;
  }

  /** Records that the backend has responded to the head. */
  noteResponse(name: string, isHeldElsewhere: boolean): void {
    this.progress += 1;
    const queue = this.#queues.get(name);
    if (queue === undefined) return;
    queue.failure = undefined;
    queue.isHeldElsewhere = isHeldElsewhere;
  }

  noteFailure(name: string, failure: Error): void {
    const queue = this.#queues.get(name);
    if (queue !== undefined) queue.failure = failure;
  }

  failureOf(name: string): Error | undefined {
    return this.#queues.get(name)?.failure;
  }

  isHeldElsewhere(name: string): boolean {
    return this.#queues.get(name)?.isHeldElsewhere === true;
  }

  noteContendedRelease(name: string, now: number): void {
    this.#contended.set(name, now);
  }

  /** Whether an immediate request would acquire the lock again before polling waiters notice that it is free. */
  mustYield(name: string, now: number): boolean {
    const releasedAt = this.#contended.peek(name);
    if (releasedAt === undefined) return false;
    this.#contended.delete(name);
    return now - releasedAt < YIELD_MS;
  }

  /** Declares that `signal` aborts when `leftMs` reaches 0. */
  noteDeadline(signal: AbortSignal, leftMs: () => number): void {
    this.#deadlines.set(signal, leftMs);
  }

  /**
   * Resolves at the head of the queue. The caller must then call `leave`, once. Aborting leaves the queue before that.
   */
  enter(name: string, signal: AbortSignal | undefined): Promise<void> {
    if (signal?.aborted === true) return Promise.reject(signal.reason);
    if (this.#shutdown.closing.aborted) return this.#shutdown.refuse();
    const queue = this.#queues.get(name);
    if (queue !== undefined) return this.#wait(queue.waiters, signal);
    this.#queues.set(name, { waiters: [], neededMs: 0, isHeldElsewhere: false });
    return RESOLVED;
  }

  #wait(waiters: Waiter[], signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      const signals = [signal, this.#shutdown.closing];
      const unsubscribe = (): void => {
        for (const each of signals) offAbort(each, abort);
      };
      const abort = {
        handleEvent(): void {
          unsubscribe();
          waiters.splice(waiters.indexOf(waiter), 1);
          reject(signals.find((each) => each?.aborted)?.reason);
        },
      };
      const proceed = (): void => {
        unsubscribe();
        resolve();
      };
      const waiter = { signal, proceed };
      for (const each of signals) onAbort(each, abort);
      waiters.push(waiter);
    });
  }

  /**
   * Admits the next waiter. Skips waiters that are too close to their deadline. Under overload, each would otherwise
   * reach the head just before it times out, and none would get the lock.
   */
  leave(name: string): void {
    const queue = this.#queues.get(name)!;
    const { head, waiters, isHeldElsewhere } = queue;
    if (waiters.length === 0) return void this.#queues.delete(name);
    queue.isHeldElsewhere = false;
    if (head?.signal?.aborted === true && !isHeldElsewhere && head.hadMs < NEEDED_MAX_MS && this.#leftMs(head) < 1)
      queue.neededMs = Math.min(NEEDED_MAX_MS, Math.max(queue.neededMs, 2 * head.hadMs + 1));
    else queue.neededMs *= NEEDED_DECAY;
    // If none has enough time, the index is -1, which selects the newest waiter.
    const index = waiters.findIndex((waiter) => this.#leftMs(waiter) >= queue.neededMs);
    const next = (index === 0 ? waiters.shift() : waiters.splice(index, 1)[0])!;
    queue.head = { ...next, hadMs: this.#leftMs(next) };
    next.proceed();
  }

  #leftMs({ signal }: Waiter): number {
    return Math.max(0, (signal && this.#deadlines.get(signal)?.()) ?? Number.POSITIVE_INFINITY);
  }
}

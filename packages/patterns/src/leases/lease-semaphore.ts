/**
 * One process's client for a distributed semaphore in which each permit is a lease (Dijkstra 1965; Gray and Cheriton
 * 1989). It decides which permits to request, for which callers, and when to retry. The lease store enforces the limit
 * of `size` holders. Every granted lease is either given to one caller or released.
 *
 *       want           refused: the next permit       all refused            granted, and it is first in the queue
 *     -------> trying ---------------------> trying -------------> queued -------------------------------------> admit
 *                 +-- granted: admit                  (or turn-away)
 *
 * A caller tries each permit once, starting at the one that it names. At most `size` callers try at a time. Callers
 * that get none join a FIFO queue, which later callers cannot overtake. The queue shares one waiting request per
 * permit, however long it is. A failed request is retried when the head of the queue changes, or on `again`. If the
 * requests for all permits fail, the caller at the head fails.
 *
 * The class has no clock or randomness. The driver must eventually respond to every `ask`, even a withdrawn one.
 * Further responses to the same `ask` are ignored.
 */

export interface LeaseSemaphoreOptions {
  /** The number of permits. They are numbered from 0. */
  readonly size: number;
}

/** An input of the semaphore. `C` is any value that identifies a caller. */
export type LeaseSemaphoreInput<C> =
  /**
   * A caller wants a permit. Choose `first`, the permit to try first, at random to spread the load. If `waits` is
   * false, the caller is turned away when all permits are taken.
   */
  | { readonly kind: 'want'; readonly caller: C; readonly first: number; readonly waits: boolean }
  /** The caller cancels its request. */
  | { readonly kind: 'leave'; readonly caller: C }
  /**
   * Retries the failed requests. Send it some time after a failure, whose permit may be the only one to become free.
   */
  | { readonly kind: 'again' }
  /** The response to an `ask`. */
  | { readonly kind: 'granted' | 'refused' | 'failed'; readonly id: number };

export type LeaseSemaphoreEffect<C> =
  /** Acquire this permit's lease. If `waits` is set and any process holds it, respond once it becomes free. */
  | { readonly kind: 'ask'; readonly id: number; readonly permit: number; readonly waits: boolean }
  /** Cancel this `ask`. */
  | { readonly kind: 'withdraw'; readonly id: number }
  /** Give the lease just granted to this caller, which must renew and release it. */
  | { readonly kind: 'admit'; readonly id: number; readonly caller: C }
  /** Release the lease just granted, because no caller wants it any more. */
  | { readonly kind: 'release'; readonly id: number }
  /** `turn-away`: all permits are held or requested by others. `fail`: reject with the error of the latest response. */
  | { readonly kind: 'turn-away' | 'fail'; readonly caller: C };

interface Attempt<C> {
  readonly kind: 'attempt';
  readonly caller: C;
  readonly permit: number;
  /** How many permits are still to be tried after this one. */
  readonly left: number;
}

type PendingRequest<C> =
  Attempt<C> | { readonly kind: 'queue'; readonly permit: number } | { readonly kind: 'withdrawn' };

/** One process's client for a distributed semaphore whose permits are leases. */
export class LeaseSemaphore<C> {
  readonly #size: number;
  /** The pending requests, by id. */
  readonly #requests = new Map<number, PendingRequest<C>>();
  /** The request id of each caller that is trying permits. */
  readonly #trying = new Map<C, number>();
  /**
   * The callers willing to wait, in order of arrival. Those not in `#trying` form the queue. The driver bounds its
   * size.
   */
  readonly #waiting = new Set<C>();
  /** The id of the queue's waiting request for each permit. Invariant: empty exactly when the queue is. */
  readonly #queueRequests = new Map<number, number>();
  /** The permits whose request has failed since the head of the queue last changed, even if retried since. */
  readonly #failed = new Set<number>();
  #lastId = 0;

  constructor({ size }: LeaseSemaphoreOptions) {
    if (!Number.isInteger(size) || size < 1) throw new RangeError(`size must be a positive integer, not ${size}`);
    this.#size = size;
  }

  /** Handles one input in O(size), and appends its effects to `out` in the order in which they must run. */
  step(input: LeaseSemaphoreInput<C>, out: LeaseSemaphoreEffect<C>[]): void {
    switch (input.kind) {
      case 'want':
        return this.#want(input, out);
      case 'leave':
        return this.#leave(input.caller, out);
      case 'again':
        return this.#syncQueueRequests(out);
      case 'granted':
      case 'refused':
      case 'failed':
        return this.#answered(input.kind, input.id, out);
    }
  }

  #want({ caller, first, waits }: LeaseSemaphoreInput<C> & { kind: 'want' }, out: LeaseSemaphoreEffect<C>[]): void {
    if (!Number.isInteger(first) || first < 0 || first >= this.#size)
      throw new RangeError(`first must be from 0 to ${this.#size - 1}, not ${first}`);
    if (this.#trying.has(caller) || this.#waiting.has(caller)) return;
    if (waits) this.#waiting.add(caller);
    if (this.#queueRequests.size === 0 && this.#trying.size < this.#size)
      this.#try({ kind: 'attempt', caller, permit: first, left: this.#size - 1 }, out);
    else this.#stopTrying(caller, out);
  }

  #stopTrying(caller: C, out: LeaseSemaphoreEffect<C>[]): void {
    if (!this.#waiting.has(caller)) out.push({ kind: 'turn-away', caller });
    else if (this.#queueRequests.size === 0) this.#syncQueueRequests(out);
  }

  /** The caller at the head of the queue. */
  get #first(): { readonly caller: C } | undefined {
    for (const caller of this.#waiting) if (!this.#trying.has(caller)) return { caller };
    return undefined;
  }

  #try(attempt: Attempt<C>, out: LeaseSemaphoreEffect<C>[]): void {
    const id = ++this.#lastId;
    this.#requests.set(id, attempt);
    this.#trying.set(attempt.caller, id);
    out.push({ kind: 'ask', id, permit: attempt.permit, waits: false });
  }

  #leave(caller: C, out: LeaseSemaphoreEffect<C>[]): void {
    const id = this.#trying.get(caller);
    const wasFirst = this.#first?.caller === caller;
    this.#trying.delete(caller);
    this.#waiting.delete(caller);
    if (id !== undefined) this.#withdraw(id, out);
    else if (wasFirst) this.#advanceQueue(out);
  }

  #withdraw(id: number, out: LeaseSemaphoreEffect<C>[]): void {
    this.#requests.set(id, { kind: 'withdrawn' });
    out.push({ kind: 'withdraw', id });
  }

  #answered(answer: 'granted' | 'refused' | 'failed', id: number, out: LeaseSemaphoreEffect<C>[]): void {
    const request = this.#requests.get(id);
    if (request === undefined) return;
    this.#requests.delete(id);
    if (request.kind === 'withdrawn') {
      if (answer === 'granted') out.push({ kind: 'release', id });
      return;
    }
    if (request.kind === 'attempt') {
      const { caller } = request;
      this.#trying.delete(caller);
      if (answer === 'refused') return this.#tryNextPermit(request, out);
      this.#waiting.delete(caller);
      return void out.push(answer === 'granted' ? { kind: 'admit', id, caller } : { kind: 'fail', caller });
    }
    this.#queueRequests.delete(request.permit);
    if (answer !== 'granted' && this.#failed.add(request.permit).size < this.#size) return;
    const { caller } = this.#first!;
    this.#waiting.delete(caller);
    out.push(answer === 'granted' ? { kind: 'admit', id, caller } : { kind: 'fail', caller });
    this.#advanceQueue(out);
  }

  #advanceQueue(out: LeaseSemaphoreEffect<C>[]): void {
    this.#failed.clear();
    this.#syncQueueRequests(out);
  }

  #tryNextPermit(attempt: Attempt<C>, out: LeaseSemaphoreEffect<C>[]): void {
    const { caller, permit, left } = attempt;
    if (left > 0) return this.#try({ ...attempt, permit: (permit + 1) % this.#size, left: left - 1 }, out);
    this.#stopTrying(caller, out);
  }

  /** Requests every permit that the queue is not yet waiting for, or withdraws all requests if the queue is empty. */
  #syncQueueRequests(out: LeaseSemaphoreEffect<C>[]): void {
    if (this.#first === undefined) {
      for (const id of this.#queueRequests.values()) this.#withdraw(id, out);
      return this.#queueRequests.clear();
    }
    for (let permit = 0; permit < this.#size; permit++) {
      if (this.#queueRequests.has(permit)) continue;
      const id = ++this.#lastId;
      this.#requests.set(id, { kind: 'queue', permit });
      this.#queueRequests.set(permit, id);
      out.push({ kind: 'ask', id, permit, waits: true });
    }
  }
}

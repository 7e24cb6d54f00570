/**
 * A waiter in the queue of a `Gate`, which is a FIFO semaphore with `limit` permits and at most `waitersMax` waiters. A
 * released permit goes to the oldest waiter, never to a new arrival. All operations are O(1) and allocate nothing.
 */
export class GateWaiter {
  before: GateWaiter | undefined = undefined;
  after: GateWaiter | undefined = undefined;
  isWaiting = false;

  /** Called when the waiter is granted a permit. Release it with `Gate.leave`. */
  enter(): void {}
}

type Entry = 'entered' | 'waiting' | 'full';

export class Gate {
  readonly #waitersMax: number;
  #limit: number;
  #running = 0;
  #waiting = 0;
  #first: GateWaiter | undefined;
  #last: GateWaiter | undefined;
  #isAdmitting = false;

  constructor(limit: number, waitersMax: number) {
    this.#limit = limit;
    this.#waitersMax = waitersMax;
  }

  get limit(): number {
    return this.#limit;
  }

  /** Raising the limit admits waiters immediately. Lowering it does not stop running calls. */
  set limit(limit: number) {
    this.#limit = limit;
    this.#admit();
  }

  get running(): number {
    return this.#running;
  }

  get waiting(): number {
    return this.#waiting;
  }

  /**
   * Requests a permit. `entered`: granted immediately, without a call to `enter`. `waiting`: `enter` is called later,
   * unless `giveUp` removes the waiter first.
   */
  ask(waiter: GateWaiter): Entry {
    if (this.#running < this.#limit && this.#first === undefined) {
      this.#running += 1;
      return 'entered';
    }
    if (this.#waiting >= this.#waitersMax) return 'full';
    waiter.isWaiting = true;
    waiter.before = this.#last;
    if (this.#last === undefined) this.#first = waiter;
    else this.#last.after = waiter;
    this.#last = waiter;
    this.#waiting += 1;
    return 'waiting';
  }

  leave(): void {
    this.#running -= 1;
    this.#admit();
  }

  /** Removes a waiter from the queue. Returns false if it was not queued. */
  giveUp(waiter: GateWaiter): boolean {
    if (!waiter.isWaiting) return false;
    this.#unlink(waiter);
    return true;
  }

  /**
   * Admits waiters. A call that completes inside `enter` re-enters this method; the guard lets the outer loop continue
   * instead of recursing.
   */
  #admit(): void {
    if (this.#isAdmitting) return;
    this.#isAdmitting = true;
    try {
      while (this.#first !== undefined && this.#running < this.#limit) {
        const waiter = this.#first;
        this.#unlink(waiter);
        this.#running += 1;
        waiter.enter();
      }
    } finally {
      this.#isAdmitting = false;
    }
  }

  #unlink(waiter: GateWaiter): void {
    waiter.isWaiting = false;
    if (waiter.before === undefined) this.#first = waiter.after;
    else waiter.before.after = waiter.after;
    if (waiter.after === undefined) this.#last = waiter.before;
    else waiter.after.before = waiter.before;
    waiter.before = undefined;
    waiter.after = undefined;
    this.#waiting -= 1;
  }
}

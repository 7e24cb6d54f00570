/** A waiter in the queue of a {@link Gate}. Subclass it and override `enter`. */
export class GateWaiter {
  /** The index of the lane to wait in. */
  lane = 0;
  /** The previous waiter in the lane. Set by the gate. */
  before: GateWaiter | undefined = undefined;
  /** The next waiter in the lane. Set by the gate. */
  after: GateWaiter | undefined = undefined;
  /** Whether it is queued. Set by the gate. */
  isWaiting = false;

  /** Called when the waiter is granted a permit. Release it with `Gate.leave`. */
  enter(): void {}
}

type Entry = 'entered' | 'waiting' | 'full';

/** The queueing discipline of a {@link Gate}. By default there is one FIFO queue. */
export interface GateOptions {
  /** The number of queues. They are served round-robin, so that a burst in one cannot starve the others. Default 1. */
  readonly lanes?: number;
  /**
   * Given the oldest waiter of a lane, returns true to admit the newest one instead. Under overload this serves callers
   * that still have time left (adaptive LIFO: Maurer, "Fail at Scale", ACM Queue, 2015).
   */
  readonly prefersNewest?: ((oldest: GateWaiter) => boolean) | undefined;
}

interface Lane {
  first: GateWaiter | undefined;
  last: GateWaiter | undefined;
}

/**
 * A counting semaphore with `limit` permits and at most `waitersMax` waiters. A released permit goes to a waiter, never
 * to a new arrival. Operations take constant time and allocate nothing.
 */
export class Gate {
  readonly #waitersMax: number;
  readonly #lanes: readonly Lane[];
  readonly #prefersNewest: GateOptions['prefersNewest'];
  #limit: number;
  #running = 0;
  #waiting = 0;
  /** The lane that was served last. */
  #served = 0;
  #isAdmitting = false;

  constructor(limit: number, waitersMax: number, { lanes = 1, prefersNewest }: GateOptions = {}) {
    this.#lanes = Array.from({ length: lanes }, () => ({ first: undefined, last: undefined }));
    this.#prefersNewest = prefersNewest;
    this.#limit = limit;
    this.#waitersMax = waitersMax;
  }

  /** The number of permits. */
  get limit(): number {
    return this.#limit;
  }

  /** Raising the limit admits waiters immediately. Lowering it does not stop running calls. */
  set limit(limit: number) {
    this.#limit = limit;
    this.#admit();
  }

  /** The number of permits in use. */
  get running(): number {
    return this.#running;
  }

  /** The number of queued waiters. */
  get waiting(): number {
    return this.#waiting;
  }

  /**
   * Requests a permit. `entered`: granted immediately, without a call to `enter`. `waiting`: `enter` is called later,
   * unless `giveUp` removes the waiter first.
   */
  ask(waiter: GateWaiter): Entry {
    if (this.#running < this.#limit && this.#waiting === 0) {
      this.#running += 1;
      return 'entered';
    }
    if (this.#waiting >= this.#waitersMax) return 'full';
    waiter.isWaiting = true;
    const lane = this.#lanes[waiter.lane]!;
    waiter.before = lane.last;
    if (lane.last === undefined) lane.first = waiter;
    else lane.last.after = waiter;
    lane.last = waiter;
    this.#waiting += 1;
    return 'waiting';
  }

  /** Releases a permit. */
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
      while (this.#waiting > 0 && this.#running < this.#limit) {
        const waiter = this.#next();
        this.#unlink(waiter);
        this.#running += 1;
        waiter.enter();
      }
    } finally {
      this.#isAdmitting = false;
    }
  }

  #next(): GateWaiter {
    for (;;) {
      this.#served = (this.#served + 1) % this.#lanes.length;
      const { first, last } = this.#lanes[this.#served]!;
      if (first !== undefined) return this.#prefersNewest?.(first) === true ? last! : first;
    }
  }

  #unlink(waiter: GateWaiter): void {
    const lane = this.#lanes[waiter.lane]!;
    waiter.isWaiting = false;
    if (waiter.before === undefined) lane.first = waiter.after;
    else waiter.before.after = waiter.after;
    if (waiter.after === undefined) lane.last = waiter.before;
    else waiter.after.before = waiter.before;
    waiter.before = undefined;
    waiter.after = undefined;
    this.#waiting -= 1;
  }
}

interface Waiter {
  resolve(): void;
  reject(reason: Error): void;
}

/** What waits for a connection to one address. Urgent questions and others take turns, so that no burst of either keeps the rest waiting. */
export class ConnectionQueue {
  /** From that address, so far. */
  answers = 0;
  readonly #urgent = new Set<Waiter>();
  readonly #others = new Set<Waiter>();
  #free: number;
  #wasUrgent = false;

  constructor(connections: number) {
    this.#free = connections;
  }

  /** Undefined when one is free. Who has got it must `leave`. */
  enter(kind: 'urgent' | 'other'): Promise<void> | undefined {
    if (this.#free === 0)
      return new Promise((resolve, reject) =>
        (kind === 'urgent' ? this.#urgent : this.#others).add({ resolve, reject }),
      );
    this.#free -= 1;
    return undefined;
  }

  leave(): void {
    this.#wasUrgent = this.#urgent.size > 0 && (!this.#wasUrgent || this.#others.size === 0);
    const waiting = this.#wasUrgent ? this.#urgent : this.#others;
    const [next] = waiting;
    if (next === undefined) this.#free += 1;
    else if (waiting.delete(next)) next.resolve();
  }

  giveUp(reason: Error): void {
    for (const waiting of [this.#urgent, this.#others]) {
      for (const waiter of waiting) waiter.reject(reason);
      waiting.clear();
    }
  }
}

import { EngineError } from '../errors/engine-error.ts';

export const AT_A_TIME = 64;

interface Waiter {
  resolve(): void;
  reject(error: unknown): void;
}

/**
 * Lets a thousand things that begin together ask the engine some at a time, in the order in which they came. Otherwise each question would wait behind a thousand
 * others, and so would renewals: time limits would take that for an engine that is away, and leases would end before they are used.
 *
 * Not a `Bulkhead`, which starts who waits in the asynchronous context of who leaves: that says which locks are held.
 */
export class Pace {
  /** How many at a time. A change counts when the next one ends. */
  size: number = AT_A_TIME;
  readonly #waiting = new Set<Waiter>();
  #running = 0;
  #answers = 0;
  readonly #within: Pace | undefined;

  /** `within`: one that it shares with others, where none has more in line than its own size. */
  constructor(within?: Pace) {
    this.#within = within;
  }

  get hasWaiters(): boolean {
    return this.#waiting.size > 0;
  }

  /** What `ask` gives once it is its turn. When one is `timed-out` and no other was answered meanwhile, all who wait reject with that, rather than each wait as long. */
  async run<T>(ask: () => Promise<T>): Promise<T> {
    if (this.#running < this.size && !this.hasWaiters) this.#running += 1;
    else await new Promise<void>((resolve, reject) => this.#waiting.add({ resolve, reject }));
    const before = this.#answers;
    try {
      const answer = await (this.#within?.run(ask) ?? ask());
      this.#answers += 1;
      return answer;
    } catch (error) {
      if (error instanceof EngineError && error.code === 'timed-out' && this.#answers === before) {
        for (const waiter of this.#waiting) waiter.reject(error);
        this.#waiting.clear();
      }
      throw error;
    } finally {
      this.#leave();
    }
  }

  #leave(): void {
    this.#running -= 1;
    for (const next of this.#waiting) {
      if (this.#running >= this.size) return;
      this.#running += 1;
      this.#waiting.delete(next);
      next.resolve();
    }
  }
}

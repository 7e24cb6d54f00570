import { offAbort, onAbort } from '@quorate/patterns/base';
import { Pace } from '../pace.ts';

interface Waiter {
  readonly max: number;
  enter(): void;
}

/** What the jobs of one process have in common. */
export class Running {
  /** Many are due together. */
  readonly pace: Pace = new Pace();
  /** That they have taken all connections of the pool. */
  hasWarned = false;
  readonly #waiting = new Set<Waiter>();
  #count = 0;

  /** Counts as running, once fewer than `max` do, until what it gives is disposed. Undefined when one of `signals` has aborted before. */
  async enter(max: number, ...signals: readonly AbortSignal[]): Promise<Disposable | undefined> {
    if (this.#count < max) this.#count += 1;
    else if (signals.some(({ aborted }) => aborted) || !(await this.#wait(max, signals))) return undefined;
    return { [Symbol.dispose]: () => this.#leave() };
  }

  #wait(max: number, signals: readonly AbortSignal[]): Promise<boolean> {
    return new Promise((resolve) => {
      const end = (hasEntered: boolean): void => {
        this.#waiting.delete(waiter);
        for (const signal of signals) offAbort(signal, abort);
        resolve(hasEntered);
      };
      const [waiter, abort] = [{ max, enter: () => end(true) }, { handleEvent: () => end(false) }];
      this.#waiting.add(waiter);
      for (const signal of signals) onAbort(signal, abort);
    });
  }

  #leave(): void {
    for (const waiter of this.#waiting) if (this.#count <= waiter.max) return waiter.enter();
    this.#count -= 1;
  }
}

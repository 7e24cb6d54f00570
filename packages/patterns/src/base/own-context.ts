/**
 * Captures the async context at construction, and runs work in it later. Applications keep values such as a tenant or a
 * transaction in that context. A pending promise holds it, because every context library propagates through promises.
 * An `AsyncResource` would appear as an open handle to test runners, and would let one task change the context for
 * later ones.
 */
export class OwnContext {
  readonly #waiting: (() => void)[] = [];
  #wake: () => void = () => {};

  constructor() {
    this.#sleep();
  }

  /** Runs `work` asynchronously in the captured context. Tasks start in the order of the calls. */
  run<T>(work: () => T | Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const task = (): void => {
        try {
          // Resolving with the promise itself would take two more microtasks.
          Promise.resolve(work()).then(resolve, reject);
        } catch (error) {
          reject(error);
        }
      };
      if (this.#waiting.push(task) === 1) this.#wake();
    });
  }

  #sleep(): void {
    void new Promise<void>((resolve) => {
      this.#wake = resolve;
    }).then(() => {
      this.#sleep();
      // Each task gets a promise of its own, and with it a copy of the context.
      const now = Promise.resolve();
      for (const task of this.#waiting.splice(0)) void now.then(task);
    });
  }
}

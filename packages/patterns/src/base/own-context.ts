/**
 * The asynchronous context in which it is made: the application may keep a tenant there, or a transaction. A promise holds it, since all libraries
 * follow those. An `AsyncResource` would be an open handle to test runners, and let work change it for all that comes after.
 */
export class OwnContext {
  readonly #waiting: (() => void)[] = [];
  #wake: () => void = () => {};

  constructor() {
    this.#sleep();
  }

  /** Begins `work` there in a moment, in the order of the calls. */
  run<T>(work: () => Promise<T>): Promise<T> {
    return new Promise((resolve) => {
      this.#waiting.push(() => resolve(Promise.resolve().then(work)));
      this.#wake();
    });
  }

  #sleep(): void {
    void new Promise<void>((resolve) => {
      this.#wake = resolve;
    }).then(() => {
      this.#sleep();
      for (const begin of this.#waiting.splice(0)) begin();
    });
  }
}

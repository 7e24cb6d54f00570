import type { Tasks } from '@quorate/env';

/**
 * Lets callers share an operation, such as a heartbeat round, whose result must be newer than their call. One round
 * runs
 * at a time, and a caller always joins a round that has not started yet.
 */
export class Rounds<T> {
  readonly #tasks: Tasks;
  readonly #run: () => Promise<T>;
  #next: { readonly result: Promise<T>; readonly resolve: (result: T) => void } | undefined;
  #isBusy = false;

  /** `run` must not reject. */
  constructor(tasks: Tasks, run: () => Promise<T>) {
    this.#tasks = tasks;
    this.#run = run;
  }

  join(): Promise<T> {
    if (this.#next === undefined) {
      const { promise: result, resolve } = Promise.withResolvers<T>();
      this.#next = { result, resolve };
      if (!this.#isBusy) this.#startSoon();
    }
    return this.#next.result;
  }

  #startSoon(): void {
    this.#isBusy = true;
    this.#tasks.defer(() => {
      const { resolve } = this.#next!;
      this.#next = undefined;
      void this.#run().then((result) => {
        resolve(result);
        this.#isBusy = false;
        if (this.#next !== undefined) this.#startSoon();
      });
    });
  }
}

interface Task {
  readonly work: () => unknown;
  /** Undefined if `work` reports its own end. */
  readonly onResult: ((result: never) => void) | undefined;
  readonly onError: ((error: unknown) => void) | undefined;
}

/**
 * Captures the async context at construction, and runs work in it later. Applications keep values such as a tenant or a
 * transaction in that context. A pending promise holds it, because every context library propagates through promises.
 * An `AsyncResource` would appear as an open handle to test runners, and would let one task change the context for
 * later ones.
 */
export class OwnContext {
  readonly #resolved = Promise.resolve();
  #waiting: Task[] = [];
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
      this.#enqueue({ work: task, onResult: undefined, onError: undefined });
    });
  }

  /**
   * Like `run`, for callers that need no promise. The callbacks run in the captured context too, whichever context
   * `work` has entered. They must not throw.
   */
  start<T>(work: () => T | Promise<T>, onResult: (result: T) => void, onError: (error: unknown) => void): void {
    this.#enqueue({ work, onResult, onError });
  }

  #enqueue(task: Task): void {
    if (this.#waiting.push(task) === 1) this.#wake();
  }

  #sleep(): void {
    void new Promise<void>((resolve) => {
      this.#wake = resolve;
    }).then(() => {
      this.#sleep();
      const waiting = this.#waiting;
      this.#waiting = [];
      for (let at = 0; at < waiting.length; at++) {
        const { work, onResult, onError } = waiting[at]!;
        // Each task gets a promise of its own, and with it a copy of the context.
        const result = this.#resolved.then(work) as Promise<never>;
        if (onResult !== undefined) void result.then(onResult, onError);
      }
    });
  }
}

/**
 * A promise implementation whose callbacks can be run synchronously with `drain`.
 *
 * The simulator must run all pending callbacks between any two events, but a browser does so only between tasks. The
 * worker's bundle therefore replaces `Promise` with this class (see `tools/lab/bundle-worker.js`), which makes a run
 * several times faster.
 *
 * Callbacks run in the standard order, so that runs match those in Node.js. Unhandled rejections are not reported.
 */
type Reaction = () => void;
type Settle<T> = (value: T) => void;

/** Captured at load time, before a simulation can replace it with a stub. */
const { queueMicrotask: soon } = globalThis;
const queue: Reaction[] = [];
let isAwaited = false;

/** Runs all pending callbacks, including those that they enqueue. */
export function drain(): void {
  for (let i = 0; i < queue.length; i++) {
    queue[i]!();
    // Release finished callbacks regularly, so that a long chain does not retain them.
    if (i === 1023) {
      queue.splice(0, 1024);
      i = -1;
    }
  }
  queue.length = 0;
}

/** Queues a callback. A native microtask drains the queue too, for code that runs outside a simulation. */
function enqueue(reaction: Reaction): void {
  queue.push(reaction);
  if (isAwaited) return;
  isAwaited = true;
  soon(() => {
    isAwaited = false;
    drain();
  });
}

export class QueuedPromise<T> implements PromiseLike<T> {
  static readonly drain: () => void = drain;
  #state: 'pending' | 'fulfilled' | 'rejected' = 'pending';
  #value: unknown;
  #reactions: Reaction[] = [];

  constructor(executor: (resolve: Settle<T | PromiseLike<T>>, reject: Settle<unknown>) => void) {
    let isResolved = false;
    const once =
      <V>(settle: Settle<V>): Settle<V> =>
      (value) => {
        if (isResolved) return;
        isResolved = true;
        settle(value);
      };
    const reject = once((reason: unknown) => this.#settle('rejected', reason));
    try {
      executor(
        once((value) => this.#resolve(value)),
        reject,
      );
    } catch (error) {
      reject(error);
    }
  }

  get [Symbol.toStringTag](): string {
    return 'Promise';
  }

  then<A = T, B = never>(
    fulfilled?: ((value: T) => A | PromiseLike<A>) | null,
    rejected?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): QueuedPromise<A | B> {
    return new QueuedPromise<A | B>((resolve, reject) => {
      const react = (): void => {
        const handler = this.#state === 'fulfilled' ? fulfilled : rejected;
        if (typeof handler !== 'function') {
          if (this.#state === 'fulfilled') resolve(this.#value as A);
          else reject(this.#value);
          return;
        }
        try {
          resolve((handler as (value: unknown) => A | B)(this.#value));
        } catch (error) {
          reject(error);
        }
      };
      if (this.#state === 'pending') this.#reactions.push(react);
      else enqueue(react);
    });
  }

  catch<B = never>(rejected?: ((reason: unknown) => B | PromiseLike<B>) | null): QueuedPromise<T | B> {
    return this.then(undefined, rejected);
  }

  finally(action?: (() => unknown) | null): QueuedPromise<T> {
    if (typeof action !== 'function') return this.then();
    return this.then(
      (value) => QueuedPromise.resolve(action()).then(() => value),
      (reason) =>
        QueuedPromise.resolve(action()).then(() => {
          throw reason;
        }),
    );
  }

  static resolve<V>(value?: V | PromiseLike<V>): QueuedPromise<V> {
    return value instanceof QueuedPromise ? value : new QueuedPromise((resolve) => resolve(value as V));
  }

  static reject(reason?: unknown): QueuedPromise<never> {
    return new QueuedPromise((_, reject) => reject(reason));
  }

  static all<V>(values: Iterable<V | PromiseLike<V>>): QueuedPromise<V[]> {
    return gather(values, (found, each, left) =>
      QueuedPromise.resolve(each).then((value) => found(value), left.reject),
    );
  }

  static allSettled<V>(values: Iterable<V | PromiseLike<V>>): QueuedPromise<PromiseSettledResult<V>[]> {
    return gather<V, PromiseSettledResult<V>>(values, (found, each) =>
      QueuedPromise.resolve(each).then(
        (value) => found({ status: 'fulfilled', value }),
        (reason) => found({ status: 'rejected', reason }),
      ),
    );
  }

  static race<V>(values: Iterable<V | PromiseLike<V>>): QueuedPromise<V> {
    return new QueuedPromise((resolve, reject) => {
      for (const each of values) void QueuedPromise.resolve(each).then(resolve, reject);
    });
  }

  static withResolvers<V>(): Omit<PromiseWithResolvers<V>, 'promise'> & { promise: QueuedPromise<V> } {
    let resolvers!: Omit<PromiseWithResolvers<V>, 'promise'>;
    const promise = new QueuedPromise<V>((resolve, reject) => {
      resolvers = { resolve, reject };
    });
    return { promise, ...resolvers };
  }

  #resolve(value: unknown): void {
    if (value === this) {
      this.#settle('rejected', new TypeError('a promise cannot be resolved with itself'));
      return;
    }
    if ((typeof value !== 'object' && typeof value !== 'function') || value === null) {
      this.#settle('fulfilled', value);
      return;
    }
    try {
      const { then } = value as PromiseLike<unknown>;
      if (typeof then !== 'function') this.#settle('fulfilled', value);
      else enqueue(() => this.#follow(value as PromiseLike<unknown>, then));
    } catch (error) {
      this.#settle('rejected', error);
    }
  }

  /** Adopts the eventual state of a thenable. */
  #follow(other: PromiseLike<unknown>, then: PromiseLike<unknown>['then']): void {
    let isOver = false;
    const once = (settle: Settle<unknown>) => (value: unknown) => {
      if (isOver) return;
      isOver = true;
      settle(value);
    };
    const reject = once((reason) => this.#settle('rejected', reason));
    try {
      then.call(
        other,
        once((value) => this.#resolve(value)),
        reject,
      );
    } catch (error) {
      reject(error);
    }
  }

  #settle(state: 'fulfilled' | 'rejected', value: unknown): void {
    this.#state = state;
    this.#value = value;
    for (const reaction of this.#reactions) enqueue(reaction);
    this.#reactions = [];
  }
}

/** Collects one result per value, in input order. Shared by `all` and `allSettled`. */
function gather<V, F>(
  values: Iterable<V | PromiseLike<V>>,
  ask: (found: (value: F) => void, each: V | PromiseLike<V>, left: { reject: Settle<unknown> }) => unknown,
): QueuedPromise<F[]> {
  return new QueuedPromise((resolve, reject) => {
    const found: F[] = [];
    let left = 1;
    const arrived = (): void => {
      left -= 1;
      if (left === 0) resolve(found);
    };
    let count = 0;
    for (const each of values) {
      const place = count++;
      left += 1;
      const keep = (value: F): void => {
        found[place] = value;
        arrived();
      };
      ask(keep, each, { reject });
    }
    arrived();
  });
}

/**
 * Keeps the rejections that workflow code leaves unhandled from ending the process. A replay would repeat them, so one
 * run would end every worker in turn.
 *
 * Workflow code runs only during turns. While one lasts, promise hooks give a handler to each promise that this code
 * creates, including those of its async functions. The application's other promises are not touched.
 */

/** The most that one function keeps. Only the first is reported. */
const REJECTIONS_MAX = 100;

/** The promises of one workflow function. */
export class PromiseOwner {
  /** The errors of its rejected promises that have no handler yet. */
  readonly unhandled: Map<Promise<unknown>, unknown> = new Map();
  /** The number of its async functions that have lost a `Promise.race`, and are still running. */
  losers = 0;
  readonly #isExpected: (error: unknown) => boolean;

  /** @param isExpected Whether an error is not worth reporting. */
  constructor(isExpected: (error: unknown) => boolean) {
    this.#isExpected = isExpected;
  }

  /** The owner of the code that is running now. Always undefined where the runtime has no promise hooks. */
  static get current(): PromiseOwner | undefined {
    return current;
  }

  /** Calls workflow code. {@link watchPromises} must be in effect. */
  run(code: () => void): void {
    current = stopHooks && this;
    try {
      code();
    } finally {
      current = undefined;
    }
  }

  rejected(promise: Promise<unknown>, error: unknown): void {
    if (!handled.has(promise) && this.unhandled.size < REJECTIONS_MAX && !this.#isExpected(error))
      this.unhandled.set(promise, error);
  }
}

const owners = new WeakMap<Promise<unknown>, PromiseOwner>();
const handled = new WeakSet<Promise<unknown>>();
let current: PromiseOwner | undefined;
let isObserving = false;
let stopHooks: (() => void) | undefined;
let hasHooks = true;

/** Like `then`, but it does not count as a handler of the workflow's own. */
export function observe(
  promise: Promise<unknown>,
  onResolved: (() => void) | undefined,
  onRejected: (error: unknown) => void,
): void {
  isObserving = true;
  try {
    Promise.prototype.then.call(promise, onResolved, onRejected);
  } finally {
    isObserving = false;
  }
}

const HOOKS = {
  init(promise: Promise<unknown>, parent: Promise<unknown> | undefined): void {
    const owner = current;
    if (owner === undefined || isObserving) return;
    owners.set(promise, owner);
    if (parent !== undefined) {
      handled.add(parent);
      owner.unhandled.delete(parent);
    }
    observe(promise, undefined, (error) => owner.rejected(promise, error));
  },
  before(promise: Promise<unknown>): void {
    current = owners.get(promise);
  },
  after(): void {
    current = undefined;
  },
};

/** Enables the hooks, and returns a function that disables them. They slow down every promise of the process. */
export function watchPromises(): () => void {
  try {
    const v8 = hasHooks ? globalThis.process?.getBuiltinModule?.('node:v8') : undefined;
    stopHooks = v8?.promiseHooks.createHook(HOOKS) as (() => void) | undefined;
  } catch {
    // Bun and Deno only declare this API. There, only the promises that derive from calls get a handler.
    hasHooks = false;
  }
  return () => {
    stopHooks?.();
    stopHooks = undefined;
    current = undefined;
  };
}

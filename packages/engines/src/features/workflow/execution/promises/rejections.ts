/**
 * Keeps the rejections that workflow code leaves unhandled from ending the process. A replay would repeat such a
 * rejection, so one run would crash one worker after another.
 *
 * Workflow code runs only during turns. During a turn, promise hooks add a rejection handler to each promise that this
 * code creates, including those of its async functions. The added handlers do not affect the timing of any callback.
 * The application's other promises are not touched.
 *
 * Bun and Deno have no promise hooks. Deno has an event for unhandled rejections instead. This module cancels that
 * event if the error comes from a call such as `wf.step()`. Bun calls the process's listeners in the async context of
 * the rejected promise, so a listener can tell the rejections of workflow code from the application's.
 */
import { promiseField } from './promise-field.ts';
import { isWorkflowCode, setWrappers } from './race-watch.ts';

/**
 * The maximum number of rejections that `PromiseOwner.unhandled` holds. Only the earliest rejection that remains
 * unhandled is reported.
 */
const REJECTIONS_MAX = 100;

/** `HOOKS.init` checks the free stack space each time workflow code has created this many promises in one microtask. */
const PROMISES_PER_CHECK = 32;
/**
 * An argument list that takes 128 KiB of the stack. A call with it throws if less space is left. It consists of
 * integers, because V8 pushes them three times as fast as `undefined`.
 */
const STACK_RESERVE: readonly number[] = /* @__PURE__ */ Array.from(/* @__PURE__ */ new Uint8Array(16_384));

/** Collects the unhandled rejections of the promises that one workflow function creates. */
export class PromiseOwner {
  /** The errors of the workflow function's rejected promises that have no handler yet. */
  readonly unhandled: Map<Promise<unknown>, unknown> = new Map();
  /**
   * Called if the workflow function is about to overflow the stack. Its new promises are then not tracked until the
   * next microtask.
   */
  onOverflow: (() => void) | undefined;
  readonly #isExpected: (error: unknown) => boolean;

  /** @param isExpected Returns true for the errors that are left out of `unhandled`, and so are never reported. */
  constructor(isExpected: (error: unknown) => boolean) {
    this.#isExpected = isExpected;
  }

  /**
   * Calls workflow code, and tracks the promises that it creates. Enable the hooks with {@link watchPromises} first.
   */
  run(code: () => void): void {
    current = stopHooks && this;
    try {
      code();
    } finally {
      current = undefined;
    }
  }

  /** Adds a rejection handler. Its closure is made here, because the hook would allocate it for every promise. */
  watch(promise: Promise<unknown>): void {
    observe(promise, undefined, (error) => this.#rejected(promise, error));
  }

  #rejected(promise: Promise<unknown>, error: unknown): void {
    if (!handled.get(promise) && this.unhandled.size < REJECTIONS_MAX && !this.#isExpected(error))
      this.unhandled.set(promise, error);
  }
}

const owners = /* @__PURE__ */ promiseField<PromiseOwner>();
const handled = /* @__PURE__ */ promiseField<true>();
let current: PromiseOwner | undefined;
let isObserving = false;
/** The number of promises that workflow code has made in this microtask. */
let created = 0;
let stopHooks: (() => void) | undefined;
const thrownByCalls = new WeakSet<object>();

/**
 * Marks an error with which a call such as `wf.step()` rejects in the workflow function. Deno has no promise hooks, so
 * there the listener `excuseThrown` uses this mark to keep the error from ending the process.
 */
export const markThrown = (error: Error): void => void thrownByCalls.add(error);

function excuseThrown(event: { readonly reason: unknown; preventDefault(): void }): void {
  if (thrownByCalls.has(event.reason as object)) event.preventDefault();
}

/** The method of a listener that tells whether the present rejection is a workflow's. Copies of Quorate share it. */
const IS_OWN = Symbol.for('quorate.isWorkflowRejection');

/**
 * The listener for unhandled rejections on Bun. Any listener keeps the process from ending. So if the application has
 * none, this one throws the application's rejections, which ends the process as Bun would have.
 */
const excuseOwn = /* @__PURE__ */ Object.assign(
  (reason: unknown): void => {
    const listeners = process.listeners('unhandledRejection') as { [IS_OWN]?(): boolean }[];
    if (listeners.every((each) => each[IS_OWN]?.() === false)) throw reason;
  },
  { [IS_OWN]: isWorkflowCode },
);

/**
 * Whether a value is a built-in promise. Returns false for an instance of a `Promise` subclass, which some SDKs return.
 * On such an instance, the native `then` calls the subclass's constructor, which may throw.
 */
export const isPlainPromise = (value: unknown): value is Promise<unknown> =>
  value instanceof Promise && Object.getPrototypeOf(value) === Promise.prototype;

/**
 * Like `promise.then()`, but the promise hooks ignore this call. So `onRejected` does not count as the workflow's
 * handler of a rejection.
 */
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

function hasStackLeft(): boolean {
  try {
    Reflect.apply(Function.prototype as () => void, undefined, STACK_RESERVE);
    return true;
  } catch {
    return false;
  }
}

/** The V8 promise hooks. They must not throw or overflow the stack, because either would end the process. */
const HOOKS = {
  init(promise: Promise<unknown>, parent: Promise<unknown> | undefined): void {
    const owner = current;
    if (owner === undefined || isObserving) return;
    owners.set(promise, owner);
    if (isPlainPromise(promise)) owner.watch(promise);
    if (++created % PROMISES_PER_CHECK === 0 && !hasStackLeft()) {
      enable(UNTIL_NEXT_JOB);
      // An overflow inside a wrapper would leave the members of a combinator without a handler.
      setWrappers(false);
      owner.onOverflow?.();
    }
    if (parent === undefined) return;
    handled.set(parent, true);
    owner.unhandled.delete(parent);
  },
  before(promise: Promise<unknown>): void {
    current = owners.get(promise);
    created = 0;
  },
  after(): void {
    current = undefined;
  },
};

/**
 * The promise hooks that replace `HOOKS` until the next microtask when the stack is almost full. An overflow inside a
 * hook would end the process. These have no `init`, so the overflow happens in workflow code, where it is an ordinary
 * exception.
 */
const UNTIL_NEXT_JOB = {
  before(promise: Promise<unknown>): void {
    enable(HOOKS);
    setWrappers(true);
    HOOKS.before(promise);
  },
  after: (): void => HOOKS.after(),
};

function enable(hooks: object): void {
  stopHooks?.();
  const v8 = globalThis.process?.getBuiltinModule?.('node:v8');
  stopHooks = v8?.promiseHooks?.createHook(hooks) as (() => void) | undefined;
}

/** Bun and Deno can report a rejection after its turn, so the listener is never removed. */
function listenForRejections(): void {
  const events = globalThis as { addEventListener?(type: string, listener: typeof excuseThrown): void };
  if (!('Bun' in globalThis)) events.addEventListener?.('unhandledrejection', excuseThrown);
  else if (!process.listeners('unhandledRejection').includes(excuseOwn)) process.on('unhandledRejection', excuseOwn);
}

/**
 * Enables the hooks, and returns a function that disables them. While enabled, they slow down every promise of the
 * process.
 */
export function watchPromises(): () => void {
  try {
    enable(HOOKS);
  } catch {
    // Bun has `promiseHooks.createHook`, but it throws.
  }
  if (stopHooks === undefined) listenForRejections();
  return () => {
    stopHooks?.();
    stopHooks = undefined;
    current = undefined;
  };
}

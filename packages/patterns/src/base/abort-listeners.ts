/**
 * A listener for `onAbort`, which registers only one event listener per signal however many callers wait for it. A
 * signal is often shared by many calls, and Node.js warns of a leak when it has more than ten listeners.
 */
export interface AbortListener {
  handleEvent(): void;
}

const waiting: WeakMap<AbortSignal, Listeners> = new WeakMap();

class Listeners {
  readonly #signal: AbortSignal;
  readonly #all: Set<AbortListener> = new Set();

  constructor(signal: AbortSignal) {
    this.#signal = signal;
  }

  add(listener: AbortListener): void {
    if (this.#all.size === 0) this.#signal.addEventListener('abort', this);
    this.#all.add(listener);
  }

  remove(listener: AbortListener): void {
    if (this.#all.delete(listener) && this.#all.size === 0) this.#signal.removeEventListener('abort', this);
  }

  handleEvent(): void {
    // Iterate over the live set, so that a listener removed by an earlier one is skipped. Remove each listener, so that
    // the signal does not retain it.
    for (const listener of this.#all) {
      this.remove(listener);
      listener.handleEvent();
    }
  }
}

/** Calls `listener` once when `signal` aborts. Does nothing if there is no signal. */
export function onAbort(signal: AbortSignal | null | undefined, listener: AbortListener): void {
  if (signal === undefined || signal === null) return;
  let listeners = waiting.get(signal);
  if (listeners === undefined) {
    listeners = new Listeners(signal);
    waiting.set(signal, listeners);
  }
  listeners.add(listener);
}

/** Removes a listener that was added with `onAbort`. */
export function offAbort(signal: AbortSignal | null | undefined, listener: AbortListener): void {
  if (signal !== undefined && signal !== null) waiting.get(signal)?.remove(listener);
}

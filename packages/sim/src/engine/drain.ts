/**
 * How pending promise callbacks are run between two events. This is the only part of the simulator that uses the host's
 * event loop. Without draining, the order of events would depend on the length of promise chains in drivers.
 *
 * - `synchronous`: Node's `process._tickCallback` (undocumented) empties the microtask
 *   queue during the call. It works only outside a microtask, so a run starts in a fresh macrotask. It takes about 15
 *   ns if the queue is empty.
 * - A function that empties the queue, for hosts with their own promise implementation.
 * - `macrotask`: one `MessageChannel` message per event, before which the host empties the queue. It works everywhere
 *   and gives the same digest, but is about fifty times slower.
 */
export type DrainStrategy = 'synchronous' | 'macrotask' | (() => void);

interface HostWithTicks {
  readonly process?: { readonly _tickCallback?: () => void };
}

/** Returns the host's synchronous drain function, or undefined if it has none. */
export function findSynchronousDrain(): (() => void) | undefined {
  const host = (globalThis as HostWithTicks).process;
  return typeof host?._tickCallback === 'function' ? host._tickCallback.bind(host) : undefined;
}

/** Runs each callback passed to `next` in a fresh macrotask. */
export class MacrotaskChannel {
  readonly #channel = new MessageChannel();
  #callback: (() => void) | undefined;

  constructor() {
    this.#channel.port1.onmessage = () => {
      const callback = this.#callback;
      this.#callback = undefined;
      callback?.();
    };
  }

  next(callback: () => void): void {
    this.#callback = callback;
    this.#channel.port2.postMessage(0);
  }

  close(): void {
    this.#channel.port1.close();
  }
}

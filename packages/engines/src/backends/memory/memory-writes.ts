/** Reports the writes to the stores of one `memory()` backend, so that idle coordinators need no timers. */

/** The methods that cannot make work due sooner. Any other counts as a write, so a new method is safe by default. */
const HARMLESS: ReadonlySet<string> = new Set([
  ...['constructor', 'get', 'list', 'counts', 'names', 'read', 'readOf', 'parked', 'load', 'keys', 'held', 'due'],
  ...['wakeups', 'endings', 'watch', 'released', 'renew', 'extend', 'check', 'inspect', 'transact', 'write'],
  ...['find', 'reminders', 'remind', 'forget'],
]);

type Methods = Record<string, (...args: unknown[]) => unknown>;

export class MemoryWrites {
  readonly #listeners = new Set<() => void>();
  #isReading = false;

  /** Wraps the methods of `store` in place. A proxy would hide the spies that an application's tests put on them. */
  observe<Store extends object>(store: Store): Store {
    const methods = Object.getPrototypeOf(store) as Methods;
    for (let level: object = methods; level !== Object.prototype; level = Object.getPrototypeOf(level))
      for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(level))) {
        if (typeof value !== 'function' || HARMLESS.has(name)) continue;
        const write = (...args: unknown[]): unknown => {
          if (!this.#isReading) for (const listener of this.#listeners) listener();
          return methods[name]!.apply(store, args);
        };
        Object.defineProperty(store, name, { value: write, writable: true, configurable: true });
      }
    return store;
  }

  /** The calls that `read` makes before it returns do not count as writes. */
  reading<T>(read: () => T): T {
    this.#isReading = true;
    try {
      return read();
    } finally {
      this.#isReading = false;
    }
  }

  subscribe(listener: () => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }
}

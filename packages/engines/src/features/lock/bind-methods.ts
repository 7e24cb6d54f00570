/**
 * Binds a handle's methods, so that `run(({ guard, signal }) => …)` works. They are not enumerable, because a handle
 * may be cloned to pass its token to a worker thread.
 */
export function bindMethods(handle: Record<'guard' | 'release', (tx: never) => unknown>): void {
  for (const name of ['guard', 'release'] as const)
    Object.defineProperty(handle, name, { value: handle[name].bind(handle), writable: true, configurable: true });
}

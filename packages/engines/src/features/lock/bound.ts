/** For `run(({ guard, signal }) => …)`. Not enumerable: a hold is also cloned, to hand its token to a worker. */
export function bindMethods(held: Record<'guard' | 'release', (tx: never) => unknown>): void {
  for (const name of ['guard', 'release'] as const)
    Object.defineProperty(held, name, { value: held[name].bind(held), writable: true, configurable: true });
}

/** A set of things in progress, whose becoming empty can be awaited. */
export class PendingSet<T> extends Set<T> {
  readonly #waiters: (() => void)[] = [];

  /** Resolves as soon as the set is empty. It uses no timer, because an application's tests may have faked them. */
  emptied(): Promise<void> {
    return this.size === 0 ? Promise.resolve() : new Promise((resolve) => this.#waiters.push(resolve));
  }

  override delete(item: T): boolean {
    const wasPresent = super.delete(item);
    if (this.size === 0) for (const resolve of this.#waiters.splice(0)) resolve();
    return wasPresent;
  }
}

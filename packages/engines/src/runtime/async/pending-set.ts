/** What a coordinator holds. */
export class Holdings<T> extends Set<T> {
  readonly #waiting: (() => void)[] = [];

  /** Resolves as soon as nothing is held. By no timer: those of an application's tests may stand still. */
  emptied(): Promise<void> {
    return this.size === 0 ? Promise.resolve() : new Promise((resolve) => this.#waiting.push(resolve));
  }

  override delete(held: T): boolean {
    const wasThere = super.delete(held);
    if (this.size === 0) for (const resolve of this.#waiting.splice(0)) resolve();
    return wasThere;
  }
}

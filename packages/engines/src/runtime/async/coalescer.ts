interface Round<T> {
  readonly done: Promise<T>;
  isBegun: boolean;
}

/**
 * Merges equivalent calls that would conflict with each other's writes. One runs per key, and all callers that arrive
 * meanwhile share the next run.
 */
export class Coalescer<T> {
  readonly #last = new Map<string, Round<T>>();

  /** Settles after all calls so far. Undefined if none is pending. */
  last(key: string): Promise<T> | undefined {
    return this.#last.get(key)?.done;
  }

  /** Resolves with the result of a run of `work` that starts after this call. */
  join(key: string, work: () => Promise<T>): Promise<T> {
    const last = this.#last.get(key);
    if (last?.isBegun === false) return last.done;
    const begin = (): Promise<T> => {
      round.isBegun = true;
      return work().finally(() => this.#last.get(key) === round && this.#last.delete(key));
    };
    const round: Round<T> = { done: Promise.resolve(last?.done).then(begin, begin), isBegun: false };
    this.#last.set(key, round);
    return round.done;
  }
}

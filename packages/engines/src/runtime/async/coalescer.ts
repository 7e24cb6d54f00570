interface Round<T> {
  readonly done: Promise<T>;
  isBegun: boolean;
}

/** For calls that say the same, and would defeat each other's writes: one is under way for each key, and all who come meanwhile share the next. */
export class Coalescer<T> {
  readonly #last = new Map<string, Round<T>>();

  /** Of all calls so far, unless they are done. */
  last(key: string): Promise<T> | undefined {
    return this.#last.get(key)?.done;
  }

  /** What a `work` gives that is begun after this call. */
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

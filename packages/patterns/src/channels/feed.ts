/** Items that nobody has fetched yet. */
const HELD_MAX = 10_000;

export interface FeedOptions {
  /** Called once, when nobody reads any more, or nothing more comes. */
  ended(): void;
  /** What a reader gets that was too slow. `heldMax`: so many items were kept for it. */
  tooSlow(heldMax: number): Error;
}

/** What happens, for one reader's `for await`. It ends by `break`, by `return`, or when its source ends. */
export class Feed<T> implements AsyncIterableIterator<T> {
  readonly #options: FeedOptions;
  /** The next one is the last: taking from the front of a long array costs all of it. */
  #next: T[] = [];
  /** Behind those, in their order. */
  #later: T[] = [];
  /** The reader was waiting, and has had no turn since: however much comes at once, he is not slow. */
  #isWoken = false;
  readonly #readers: {
    resolve(result: IteratorResult<T, undefined>): void;
    reject(error: Error): void;
  }[] = [];
  #failure: Error | undefined;
  #isOver = false;

  constructor(options: FeedOptions) {
    this.#options = options;
  }

  push(item: T): void {
    if (this.#isOver) return;
    const reader = this.#readers.shift();
    if (reader !== undefined) {
      this.#isWoken = true;
      void Promise.resolve().then(() => {
        this.#isWoken = false;
      });
      return reader.resolve({ value: item, done: false });
    }
    if (this.#isWoken || this.#next.length + this.#later.length < HELD_MAX) return void this.#later.push(item);
    this.#forget();
    this.fail(this.#options.tooSlow(HELD_MAX));
  }

  /** Ends it with an error, which the reader gets after what is held. */
  fail(error: Error): void {
    if (this.#isOver) return;
    const reader = this.#readers.shift();
    if (reader === undefined) this.#failure = error;
    else reader.reject(error);
    this.end();
  }

  end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#options.ended();
    for (const { resolve } of this.#readers.splice(0)) resolve({ value: undefined, done: true });
  }

  async next(): Promise<IteratorResult<T, undefined>> {
    if (this.#next.length === 0) [this.#next, this.#later] = [this.#later.reverse(), this.#next];
    if (this.#next.length > 0) return { value: this.#next.pop()!, done: false };
    if (this.#failure !== undefined) {
      const failure = this.#failure;
      this.#failure = undefined;
      throw failure;
    }
    if (this.#isOver) return { value: undefined, done: true };
    return new Promise((resolve, reject) => this.#readers.push({ resolve, reject }));
  }

  async return(): Promise<IteratorResult<T, undefined>> {
    this.#forget();
    this.end();
    return { value: undefined, done: true };
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #forget(): void {
    this.#next = [];
    this.#later = [];
  }
}

/** Items that nobody has fetched yet: so many, where nobody says how large they are. */
const HELD_MAX = 10_000;
const HELD_BYTES_MAX = 64_000_000;
/** What an item takes besides itself. */
const ITEM_BYTES = 100;

interface Held<T> {
  readonly item: T;
  readonly bytes: number;
}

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
  #next: Held<T>[] = [];
  /** Behind those, in their order. */
  #later: Held<T>[] = [];
  #heldBytes = 0;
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

  /** `size`: about how many bytes it has. 64 MB are held for a reader. */
  push(item: T, size?: number): void {
    if (this.#isOver) return;
    const reader = this.#readers.shift();
    if (reader !== undefined) {
      this.#isWoken = true;
      void Promise.resolve().then(() => {
        this.#isWoken = false;
      });
      return reader.resolve({ value: item, done: false });
    }
    if (this.#isWoken || this.#heldBytes < HELD_BYTES_MAX) {
      const bytes = size === undefined ? HELD_BYTES_MAX / HELD_MAX : size + ITEM_BYTES;
      this.#heldBytes += bytes;
      return void this.#later.push({ item, bytes });
    }
    const held = this.#next.length + this.#later.length;
    this.#forget();
    this.fail(this.#options.tooSlow(held));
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
    const held = this.#next.pop();
    if (held !== undefined) {
      this.#heldBytes -= held.bytes;
      return { value: held.item, done: false };
    }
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

  /** Ends it, as it would a generator. */
  async throw(error?: unknown): Promise<IteratorResult<T, undefined>> {
    await this.return();
    throw error;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #forget(): void {
    this.#next = [];
    this.#later = [];
    this.#heldBytes = 0;
  }
}

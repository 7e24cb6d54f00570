import type { MemoryAccount, MemoryBudget } from '../resilience/index.ts';

/** Maximum number of buffered items when their sizes are not given. */
const HELD_MAX = 10_000;
const HELD_BYTES_MAX = 64_000_000;
/** Estimated memory overhead per buffered item. */
const ITEM_BYTES = 100;

interface Held<T> {
  readonly item: T;
  readonly bytes: number;
}

export interface FeedOptions {
  /** Called once, when the reader stops or the source ends. */
  ended(): void;
  /** Creates the error for a reader that fell too far behind. `heldMax` is the number of items that were buffered. */
  tooSlow(heldMax: number): Error;
  /** A limit that this feed shares with others. Beyond it, those that have buffered most fail. Default: none. */
  readonly budget?: MemoryBudget;
}

/**
 * Adapts a push source to an async iterator for one reader, with a bounded buffer. It ends when the reader leaves its
 * loop or the source ends.
 */
export class Feed<T> implements AsyncIterableIterator<T> {
  readonly #options: FeedOptions;
  /** The front of the queue, reversed so that `pop` yields the next item. `shift` is O(n) on long arrays. */
  #next: Held<T>[] = [];
  /** The back of the queue, in arrival order. */
  #later: Held<T>[] = [];
  #heldBytes = 0;
  readonly #account: MemoryAccount | undefined;
  /**
   * A waiting reader has been resolved but has not run yet. A synchronous burst must not count as the reader being
   * slow.
   */
  #isWoken = false;
  readonly #readers: {
    resolve(result: IteratorResult<T, undefined>): void;
    reject(error: Error): void;
  }[] = [];
  #failure: Error | undefined;
  #isOver = false;

  constructor(options: FeedOptions) {
    this.#options = options;
    this.#account = options.budget?.open(this);
  }

  /** Adds an item. `size` is its approximate size in bytes. The feed fails once 64 MB are buffered. */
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
      this.#later.push({ item, bytes });
      return this.#account?.add(bytes);
    }
    this.shrink();
  }

  /** Drops the buffered items and fails the feed, unless its reader has had no chance to run. @internal */
  shrink(): void {
    if (this.#isWoken || this.#isOver) return;
    const held = this.#next.length + this.#later.length;
    this.#forget();
    this.fail(this.#options.tooSlow(held));
  }

  /** Ends the feed with an error, which the reader receives after the buffered items. */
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
      this.#account?.add(-held.bytes);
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

  /** Ends the feed and rethrows the error, as a generator would. */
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
    this.#account?.add(-this.#heldBytes);
    this.#heldBytes = 0;
  }
}

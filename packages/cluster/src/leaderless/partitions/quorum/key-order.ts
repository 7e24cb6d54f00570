/**
 * Applies one process's calls on a key in the order in which they were made, even if the caller does not await them.
 * Calls that commute run concurrently.
 */

/** The part of a key that a write affects. */
export type Scope =
  /** The write removes nothing, so it commutes with others of its kind. */
  | { readonly kind: 'adding' }
  /** One set element or map field. */
  | { readonly kind: 'part'; readonly part: string }
  /**
   * The whole key. If two such writes with the same `likeness` are queued back to back, the later one replaces the
   * earlier.
   */
  | { readonly kind: 'whole'; readonly likeness?: string | undefined };

interface WholeWrite {
  readonly likeness: string | undefined;
  readonly done: Promise<unknown>;
  /** Undefined once the write has started. */
  work: (() => Promise<unknown>) | undefined;
}

/** The unfinished writes to one key. */
class KeyQueue {
  whole: WholeWrite | undefined;
  /** The writes that came after `whole`, and the last write to each part. */
  readonly since: Set<Promise<unknown>> = new Set();
  readonly parts: Map<string, Promise<unknown>> = new Map();

  get all(): Promise<unknown>[] {
    return [...(this.whole === undefined ? [] : [this.whole.done]), ...this.since];
  }
}

export class KeyOrder {
  readonly #queues: Map<string, KeyQueue> = new Map();
  readonly #readsOfTick: Map<string, Promise<unknown>[]> = new Map();

  /** Resolves when all writes so far have finished, or returns undefined if they already have. */
  ended(): Promise<unknown> | undefined {
    return this.#queues.size === 0
      ? undefined
      : Promise.allSettled([...this.#queues.values()].flatMap(({ all }) => all));
  }

  /**
   * Starts a read when all earlier writes have settled. Only writes that are made in the same tick wait for it. If
   * later ones did too, all calls on a hot key would run one at a time.
   */
  read<T>(name: string, work: () => Promise<T>): Promise<T> {
    const queue = this.#queues.get(name);
    const done = queue === undefined ? work() : Promise.allSettled(queue.all).then(work);
    if (this.#readsOfTick.size === 0) void Promise.resolve().then(() => this.#readsOfTick.clear());
    const reads = this.#readsOfTick.get(name) ?? [];
    reads.push(done);
    this.#readsOfTick.set(name, reads);
    return done;
  }

  write<T>(name: string, scope: Scope, work: () => Promise<T>): Promise<T> {
    const queue = this.#queues.get(name) ?? new KeyQueue();
    this.#queues.set(name, queue);
    const reads = this.#readsOfTick.get(name);
    if (reads !== undefined) void this.#whole(name, queue, undefined, () => Promise.allSettled(reads));
    this.#readsOfTick.delete(name);
    if (scope.kind === 'whole') return this.#whole(name, queue, scope.likeness, work) as Promise<T>;
    const part = scope.kind === 'part' ? scope.part : undefined;
    const before = [queue.whole?.done, part === undefined ? undefined : queue.parts.get(part)];
    const done = Promise.allSettled(before).then(work);
    queue.since.add(done);
    if (part !== undefined) queue.parts.set(part, done);
    this.#onSettled(name, queue, done, () => {
      queue.since.delete(done);
      if (part !== undefined && queue.parts.get(part) === done) queue.parts.delete(part);
    });
    return done;
  }

  #whole(name: string, queue: KeyQueue, likeness: string | undefined, work: () => Promise<unknown>): Promise<unknown> {
    const last = queue.whole;
    if (last?.work !== undefined && queue.since.size === 0 && likeness !== undefined && last.likeness === likeness) {
      last.work = work;
      return last.done;
    }
    const done = Promise.allSettled(queue.all).then(() => {
      const begin = whole.work!;
      whole.work = undefined;
      return begin();
    });
    const whole: WholeWrite = { likeness, done, work };
    queue.whole = whole;
    queue.since.clear();
    queue.parts.clear();
    this.#onSettled(name, queue, done, () => {
      if (queue.whole === whole) queue.whole = undefined;
    });
    return done;
  }

  #onSettled(name: string, queue: KeyQueue, done: Promise<unknown>, forget: () => void): void {
    const end = (): void => {
      forget();
      if (queue.whole === undefined && queue.since.size === 0) this.#queues.delete(name);
    };
    done.then(end, end);
  }
}

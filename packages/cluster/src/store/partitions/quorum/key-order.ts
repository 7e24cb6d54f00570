/** Calls of one process about one key count in the order in which they were made, also when nobody waits between them. Those whose order makes no difference go together. */

/** What a write is about. */
export type Scope =
  /** It takes nothing away: like it, any other may come first. */
  | { readonly kind: 'adding' }
  /** One element or name. */
  | { readonly kind: 'part'; readonly part: string }
  /** All of the key. Of two that have the same `likeness`, and wait one behind the other, the later makes the earlier needless. */
  | { readonly kind: 'whole'; readonly likeness?: string | undefined };

interface Whole {
  readonly likeness: string | undefined;
  readonly done: Promise<unknown>;
  /** Undefined once it has begun. */
  work: (() => Promise<unknown>) | undefined;
}

/** The writes to one key that have not ended. */
class PartitionRpc {
  whole: Whole | undefined;
  /** All that came after it, and the last for each part. */
  readonly since: Set<Promise<unknown>> = new Set();
  readonly parts: Map<string, Promise<unknown>> = new Map();

  get all(): Promise<unknown>[] {
    return [...(this.whole === undefined ? [] : [this.whole.done]), ...this.since];
  }
}

export class KeyOrder {
  readonly #lines: Map<string, PartitionRpc> = new Map();
  readonly #readsOfTurn: Map<string, Promise<unknown>[]> = new Map();

  /** Resolves when the writes that were called so far have ended. Undefined when they have. */
  ended(): Promise<unknown> | undefined {
    return this.#lines.size === 0 ? undefined : Promise.allSettled([...this.#lines.values()].flatMap(({ all }) => all));
  }

  /**
   * Begins when the writes that were called before have ended, well or not. Writes that are called in the same turn wait for it. Later ones do not: the reads and writes of all who
   * use a hot key would go one by one.
   */
  read<T>(name: string, work: () => Promise<T>): Promise<T> {
    const rpc = this.#lines.get(name);
    const done = rpc === undefined ? work() : Promise.allSettled(rpc.all).then(work);
    if (this.#readsOfTurn.size === 0) void Promise.resolve().then(() => this.#readsOfTurn.clear());
    const reads = this.#readsOfTurn.get(name) ?? [];
    reads.push(done);
    this.#readsOfTurn.set(name, reads);
    return done;
  }

  write<T>(name: string, scope: Scope, work: () => Promise<T>): Promise<T> {
    const rpc = this.#lines.get(name) ?? new PartitionRpc();
    this.#lines.set(name, rpc);
    const reads = this.#readsOfTurn.get(name);
    if (reads !== undefined) void this.#whole(name, rpc, undefined, () => Promise.allSettled(reads));
    this.#readsOfTurn.delete(name);
    if (scope.kind === 'whole') return this.#whole(name, rpc, scope.likeness, work) as Promise<T>;
    const part = scope.kind === 'part' ? scope.part : undefined;
    const before = [rpc.whole?.done, part === undefined ? undefined : rpc.parts.get(part)];
    const done = Promise.allSettled(before).then(work);
    rpc.since.add(done);
    if (part !== undefined) rpc.parts.set(part, done);
    this.#afterwards(name, rpc, done, () => {
      rpc.since.delete(done);
      if (part !== undefined && rpc.parts.get(part) === done) rpc.parts.delete(part);
    });
    return done;
  }

  #whole(
    name: string,
    rpc: PartitionRpc,
    likeness: string | undefined,
    work: () => Promise<unknown>,
  ): Promise<unknown> {
    const last = rpc.whole;
    if (last?.work !== undefined && rpc.since.size === 0 && likeness !== undefined && last.likeness === likeness) {
      last.work = work;
      return last.done;
    }
    const done = Promise.allSettled(rpc.all).then(() => {
      const begin = whole.work!;
      whole.work = undefined;
      return begin();
    });
    const whole: Whole = { likeness, done, work };
    rpc.whole = whole;
    rpc.since.clear();
    rpc.parts.clear();
    this.#afterwards(name, rpc, done, () => {
      if (rpc.whole === whole) rpc.whole = undefined;
    });
    return done;
  }

  #afterwards(name: string, rpc: PartitionRpc, done: Promise<unknown>, forget: () => void): void {
    const end = (): void => {
      forget();
      if (rpc.whole === undefined && rpc.since.size === 0) this.#lines.delete(name);
    };
    done.then(end, end);
  }
}

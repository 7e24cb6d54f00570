/** The dependencies between the promises of a function's calls. They show which calls it is still waiting for. */

/** What is behind a promise that does not derive from another. */
export interface Origin {
  setAwaited?(isAwaited: boolean): void;
  /** @param hasCallback Whether the function has passed a callback of its own to `then()`. */
  used?(hasCallback: boolean): void;
  settled?(): void;
  /** The promise of an async function has none. */
  cancel?(): void;
}

/** The place of one promise among the others. */
export class Link {
  /** The number of promises that a `then()` callback has resolved with this one, and that have not subscribed yet. */
  adopters = 0;
  /** True from a read of its `then` until the next microtask. The runtime calls that later, if it adopts the promise. */
  isThenRead = false;
  readonly isCancellable: boolean;
  readonly #origin: Origin | undefined;
  #sources: readonly Link[];
  /** The promise that its `then()` callback has returned. */
  #next: Link | undefined;
  /** The number of `await`s, and of derived promises that are awaited. Undefined until there has been one. */
  #users: number | undefined;
  #isSettled = false;
  /** Whether its callbacks belong to a race that has been decided. */
  #hasLost = false;

  constructor(sources: readonly Link[], origin?: Origin) {
    this.#sources = sources;
    this.#origin = origin;
    this.isCancellable = origin === undefined ? sources.every((each) => each.isCancellable) : 'cancel' in origin;
    for (const source of sources) source.addUser();
  }

  /** A promise that has not been used yet counts as awaited, because that may come later. */
  get #isAwaited(): boolean {
    return !this.#isSettled && (this.#users === undefined ? !this.#hasLost : this.#users > 0);
  }

  /** Whether nothing uses it, and nothing else uses its source. */
  get isDeadEnd(): boolean {
    return this.#users === undefined && this.#sources.every((source) => source.#users! <= 1);
  }

  addUser(): void {
    Link.#apply(this, () => this.#count(1));
  }

  /** Tells the calls behind it that the function has used it. */
  use(hasCallback: boolean): void {
    for (let link: Link | undefined = this; link !== undefined; link = link.#sources[0]) {
      link.#origin?.used?.(hasCallback);
      // The members of `wf.race()` were used when it was called.
      if (link.#sources.length > 1) return;
    }
  }

  lose(): void {
    Link.#apply(this, () => {
      this.#hasLost = true;
    });
  }

  waitFor(next: Link): void {
    this.#next = next;
    next.adopters++;
    Link.#apply(next, () => next.#count(this.#isAwaited ? 1 : 0));
  }

  readonly settle = (): void => {
    Link.#apply(this, () => {
      this.#isSettled = true;
    });
    this.#sources = [];
    this.#next = undefined;
    this.#origin?.settled?.();
  };

  cancel(): void {
    this.#origin?.cancel?.();
    for (const source of this.#sources) source.cancel();
  }

  #count(by: number): void {
    this.#users = (this.#users ?? 0) + by;
  }

  /** Passes on the effect of a change. It uses no recursion, because a chain of `then()` can have any length. */
  static #apply(first: Link, change: () => void): void {
    const changes: [Link, () => void][] = [[first, change]];
    for (const [link, apply] of changes) {
      const wasAwaited = link.#isAwaited;
      apply();
      if (link.#isAwaited === wasAwaited) continue;
      if (!link.#isSettled) link.#origin?.setAwaited?.(!wasAwaited);
      for (const each of link.#next === undefined ? link.#sources : [...link.#sources, link.#next])
        changes.push([each, () => each.#count(wasAwaited ? -1 : 1)]);
    }
  }
}

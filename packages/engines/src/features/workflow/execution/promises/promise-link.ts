/**
 * Tracks the dependencies between the promises of a workflow function. The dependencies show which `wf` calls the
 * function is still waiting for.
 */

/**
 * Callbacks that tell the producer of a promise how that promise, and those derived from it, are used. The producer is
 * a `wf` call, a branch of `wf.race()` or an async function.
 */
export interface Origin {
  setAwaited?(isAwaited: boolean): void;
  /**
   * Called when the workflow function uses the promise.
   *
   * @param hasCallback Whether the function has passed a callback of its own to `then()`.
   */
  used?(hasCallback: boolean): void;
  settled?(): void;
  /** Cancels the call or the branch. Missing for the promise of an async function, which cannot be cancelled. */
  cancel?(): void;
}

export const NO_SOURCES: readonly Link[] = [];

/**
 * One promise in the graph of dependencies. Its sources are the promises from which it derives, as through `then()`.
 */
export class Link {
  /**
   * How many `then()` callbacks have returned this promise without the runtime having subscribed to it yet. The runtime
   * does that in a later microtask, by calling this promise's `then()`.
   */
  adopters = 0;
  /**
   * True from a read of the promise's `then` property until the next microtask. The flag identifies the caller of
   * `then()`. User code calls `then()` right after reading the property, so the flag is still true. When the JavaScript
   * runtime resolves another promise with this one, it calls `then()` in a later microtask, so the flag is false.
   */
  isThenRead = false;
  readonly isCancellable: boolean;
  readonly #origin: Origin | undefined;
  #sources: readonly Link[];
  /**
   * If this promise comes from `then()`: the promise that the callback has returned, and that this one now waits for.
   */
  #next: Link | undefined;
  /**
   * How many users wait for this promise. Each `await` of it counts, and so does each derived promise that is itself
   * awaited. Undefined until the promise has had a user.
   */
  #users: number | undefined;
  #isSettled = false;
  /**
   * Whether this promise has lost a race. A race calls `then()` on each member, and so derives one promise from each.
   * When one member wins, the promises derived from the others have lost.
   */
  #hasLost = false;

  constructor(sources: readonly Link[], origin?: Origin) {
    this.#sources = sources;
    this.#origin = origin;
    this.isCancellable = origin === undefined ? sources.every((each) => each.isCancellable) : 'cancel' in origin;
    for (const source of sources) source.addUser();
  }

  /**
   * Whether the workflow function waits for this promise. A promise that has not been used yet counts as awaited,
   * because the function may still await it.
   */
  get #isAwaited(): boolean {
    return !this.#isSettled && (this.#users === undefined ? !this.#hasLost : this.#users > 0);
  }

  /**
   * Whether this promise has never been awaited or had a promise derived from it, and none of its sources has another
   * user (see `#users`).
   */
  get isDeadEnd(): boolean {
    return this.#users === undefined && this.#sources.every((source) => source.#users! <= 1);
  }

  addUser(): void {
    this.#propagate(this.#count(1));
  }

  /** Tells the call from which this promise derives that the function has used the promise. */
  use(hasCallback: boolean): void {
    for (let link: Link | undefined = this; link !== undefined; link = link.#sources[0]) {
      link.#origin?.used?.(hasCallback);
      // Only the promise of a `wf.race()` has several sources. Stop there, because `raceOf` has already called `use` on
      // each member.
      if (link.#sources.length > 1) return;
    }
  }

  lose(): void {
    const wasAwaited = this.#isAwaited;
    this.#hasLost = true;
    this.#propagate(wasAwaited);
  }

  waitFor(next: Link): void {
    this.#next = next;
    next.adopters++;
    next.#propagate(next.#count(this.#isAwaited ? 1 : 0));
  }

  readonly settle = (): void => {
    const wasAwaited = this.#isAwaited;
    this.#isSettled = true;
    this.#propagate(wasAwaited);
    this.#sources = NO_SOURCES;
    this.#next = undefined;
    this.#origin?.settled?.();
  };

  cancel(): void {
    this.#origin?.cancel?.();
    for (const source of this.#sources) source.cancel();
  }

  /** Changes the number of users, and returns whether the link was awaited before. */
  #count(by: number): boolean {
    const wasAwaited = this.#isAwaited;
    this.#users = (this.#users ?? 0) + by;
    return wasAwaited;
  }

  /**
   * Call this after a change of the link. If that has altered whether it is awaited, the links that it depends on are
   * updated too. This uses no recursion, because a chain of `then()` can have any length.
   */
  #propagate(wasAwaited: boolean): void {
    const counts: [link: Link, by: number][] = [];
    this.#report(wasAwaited, counts);
    for (const [link, by] of counts) link.#report(link.#count(by), counts);
  }

  #report(wasAwaited: boolean, counts: [link: Link, by: number][]): void {
    if (this.#isAwaited === wasAwaited) return;
    if (!this.#isSettled) this.#origin?.setAwaited?.(!wasAwaited);
    const by = wasAwaited ? -1 : 1;
    for (const source of this.#sources) counts.push([source, by]);
    if (this.#next !== undefined) counts.push([this.#next, by]);
  }
}

/** The dependencies between the promises of a workflow function. They show which calls it is still waiting for. */
import type { PromiseOwner } from './rejections.ts';

/** What is behind a promise that does not derive from another. */
export interface Origin {
  readonly owner?: PromiseOwner;
  setAwaited?(isAwaited: boolean): void;
  cancel(): void;
}

/** A change in the users of a link, or else in whether its holder has lost. */
type Change = { readonly link: Link } & ({ readonly by: number } | { readonly hasHolderLost: boolean });

/** The place of one promise among the others. */
export class Link {
  /** Whether it may depend on calls that {@link cancel} does not reach, as the promise of an async function does. */
  isOpaque: boolean;
  /** The function that has made its calls. */
  readonly owner: PromiseOwner | undefined;
  readonly #origin: Origin | undefined;
  #sources: readonly Link[];
  /** The promise that its async function is awaiting, or with which it has been resolved. */
  #next: Link | undefined;
  /** The number of `await`s, and of derived promises that are awaited. Undefined until there has been one. */
  #users: number | undefined;
  #isSettled = false;
  /** The promises that its async function has made and not used yet. They lose a race together with it. */
  #held: Set<Link> | undefined;
  #holder: Link | undefined;
  #hasHolderLost = false;

  constructor(sources: readonly Link[], origin?: Origin) {
    this.#sources = sources;
    this.#origin = origin;
    this.owner = origin?.owner ?? sources[0]?.owner;
    this.isOpaque = sources.some(({ isOpaque }) => isOpaque);
    for (const source of sources) source.addUsers(1);
  }

  /** A promise that has not been used yet counts as awaited while its holder does, because that may come later. */
  get #isAwaited(): boolean {
    return !this.#isSettled && (this.#users === undefined ? !this.#hasHolderLost : this.#users !== 0);
  }

  get #dependencies(): readonly Link[] {
    return this.#next === undefined ? this.#sources : [...this.#sources, this.#next];
  }

  addUsers(count: number): void {
    this.#leaveHolder();
    Link.#apply({ link: this, by: count });
  }

  hold(link: Link): void {
    if (link.#isSettled || link.#users !== undefined || link.#holder !== undefined) return;
    link.#holder = this;
    this.#held ??= new Set();
    this.#held.add(link);
    if (!this.#isAwaited) Link.#apply({ link, hasHolderLost: true });
  }

  waitFor(next: Link): void {
    this.#next = next;
    next.addUsers(this.#isAwaited ? 1 : 0);
  }

  readonly settle = (): void => {
    if (this.#isAwaited) for (const dependency of this.#dependencies) dependency.addUsers(-1);
    this.#isSettled = true;
    this.#sources = [];
    this.#next = undefined;
    this.#held = undefined;
    this.#leaveHolder();
  };

  cancel(): void {
    // A function that `wf.race()` cancels still needs the outcomes of the calls with which it cleans up.
    if (this.#origin !== undefined) this.#next?.addUsers(1);
    this.#origin?.cancel();
    for (const source of this.#sources) source.cancel();
  }

  #leaveHolder(): void {
    if (this.#holder !== undefined) this.#holder.#held?.delete(this);
    this.#holder = undefined;
  }

  /** It uses no recursion, because a recursive async function makes a chain of any length. */
  static #apply(first: Change): void {
    const changes = [first];
    for (const change of changes) {
      const { link } = change;
      const wasAwaited = link.#isAwaited;
      if ('by' in change) link.#users = (link.#users ?? 0) + change.by;
      else link.#hasHolderLost = change.hasHolderLost;
      if (link.#isAwaited === wasAwaited) continue;
      link.#origin?.setAwaited?.(!wasAwaited);
      for (const dependency of link.#dependencies) changes.push({ link: dependency, by: wasAwaited ? -1 : 1 });
      for (const held of link.#held ?? []) changes.push({ link: held, hasHolderLost: wasAwaited });
    }
  }
}

/**
 * Follows what a workflow function does with the promises of its calls, so that a `receive` that has lost a race takes
 * no signal, and `wf.race()` can find the calls behind its losers.
 *
 * They are native promises with another prototype, which sees `then()` and `await`. It does not change their timing.
 */
import { isPlainPromise, observe, PromiseOwner } from './rejections.ts';

/** What is behind a promise that does not derive from another. */
export interface Origin {
  readonly owner?: PromiseOwner;
  setAwaited?(isAwaited: boolean): void;
  cancel(): void;
}

/** A promise of a call, or one that derives from such promises. */
class Link {
  /** Whether it also depends on a promise that is not followed, such as that of an async function. */
  isOpaque: boolean;
  /** The function that has made its calls. */
  readonly owner: PromiseOwner | undefined;
  readonly #origin: Origin | undefined;
  #sources: readonly Link[];
  /** The number of `await`s, and of derived promises that are awaited. Undefined until there has been one. */
  #users: number | undefined;
  #isSettled = false;

  constructor(sources: readonly Link[], origin?: Origin) {
    this.#sources = sources;
    this.#origin = origin;
    this.owner = origin?.owner ?? sources[0]?.owner;
    this.isOpaque = sources.some(({ isOpaque }) => isOpaque);
    for (const source of sources) source.addUsers(1);
  }

  /** A promise that has not been used yet counts as awaited, because that may come later. */
  get #isAwaited(): boolean {
    return !this.#isSettled && this.#users !== 0;
  }

  addUsers(count: number): void {
    const wasAwaited = this.#isAwaited;
    this.#users = (this.#users ?? 0) + count;
    if (this.#isAwaited === wasAwaited) return;
    this.#origin?.setAwaited?.(!wasAwaited);
    for (const source of this.#sources) source.addUsers(wasAwaited ? -1 : 1);
  }

  readonly settle = (): void => {
    if (this.#isAwaited) for (const source of this.#sources) source.addUsers(-1);
    this.#isSettled = true;
    this.#sources = [];
  };

  cancel(): void {
    this.#origin?.cancel();
    for (const source of this.#sources) source.cancel();
  }
}

const links = new WeakMap<object, Link>();
/** Set while this file calls a native method, whose use of the promise it accounts for itself. */
let isNative = false;

function natively<T>(call: () => T): T {
  const wasNative = isNative;
  isNative = true;
  try {
    return call();
  } finally {
    isNative = wasNative;
  }
}

const deriving = (name: 'then' | 'finally'): PropertyDescriptor => ({
  value(this: Promise<unknown>, ...callbacks: unknown[]): Promise<unknown> {
    const derived = natively(() => Reflect.apply(Promise.prototype[name], this, callbacks) as Promise<unknown>);
    return isNative ? derived : attach(derived, new Link([links.get(this)!]));
  },
  writable: true,
  configurable: true,
});

const PROTOTYPE: object = /* @__PURE__ */ Object.create(Promise.prototype, {
  // `await` reads this, and calls no method if it is `Promise`.
  constructor: {
    get(this: object) {
      if (!isNative) links.get(this)?.addUsers(1);
      return Promise;
    },
  },
  then: deriving('then'),
  finally: deriving('finally'),
});

function attach<T>(promise: Promise<T>, link: Link): Promise<T> {
  observe(promise, link.settle, link.settle);
  links.set(promise, link);
  return Object.setPrototypeOf(promise, PROTOTYPE);
}

/** Follows the promise of a call. Its rejection never counts as unhandled for the process. */
export const follow = <T>(promise: Promise<T>, origin: Origin): Promise<T> => attach(promise, new Link([], origin));

/** Whether {@link cancelPromise} reaches all the calls behind `value`. */
export const isCancellable = (value: unknown): boolean => links.get(value as object)?.isOpaque === false;

export const cancelPromise = (promise: Promise<unknown>): void => links.get(promise)?.cancel();

type Combinator = (this: unknown, members: Iterable<unknown>) => Promise<unknown>;

function combine(combinator: () => Promise<unknown>, members: readonly unknown[]): Promise<unknown> {
  const sources = members.flatMap((member) => links.get(member as object) ?? []);
  if (sources.length === 0) return combinator();
  const link = new Link(sources);
  link.isOpaque ||= members.some(isOpaque);
  return attach(natively(combinator), link);
}

const isOpaque = (member: unknown): member is Promise<unknown> => member instanceof Promise && !links.has(member);

/** Counts the async functions that are still running when a race has been decided. */
function countLosers(race: Promise<unknown>, members: readonly unknown[], owner: PromiseOwner): void {
  const running = new Set(members.filter(isPlainPromise));
  if (running.size === 0) return;
  let isDecided = false;
  for (const member of running) {
    const onEnd = (): void => {
      running.delete(member);
      if (isDecided) owner.losers--;
    };
    observe(member, onEnd, onEnd);
  }
  const onDecided = (): void => {
    isDecided = true;
    owner.losers += running.size;
  };
  natively(() => observe(race, onDecided, onDecided));
}

/** Reading these ahead runs no code of the application. */
const COLLECTIONS: readonly unknown[] = ['Set', 'Set Iterator', 'Map Iterator', 'Array Iterator'];

const isCollection = (value: unknown): boolean =>
  COLLECTIONS.includes((value as Set<unknown> | undefined)?.[Symbol.toStringTag]);

/** `Promise.race()` for promises that are followed. */
export const raceOf = (members: readonly Promise<unknown>[], onDecided: () => void): Promise<unknown> => {
  const race = natively(() => Promise.race(members));
  observe(race, onDecided, onDecided);
  return attach(race, new Link(members.map((member) => links.get(member)!)));
};

/**
 * Wraps the combinators that can settle before their members, and returns a function that restores them. A member has
 * no other way to learn that it has lost. For other promises, the wrappers do what the originals do.
 */
export function watchCombinators(): () => void {
  const restorers = (['race', 'any', 'all'] as const).map((name) => {
    const original = Promise[name] as Combinator;
    const wrapper: Combinator = function (iterable) {
      const members = isCollection(iterable) ? [...iterable] : iterable;
      if (isNative || !Array.isArray(members)) return original.call(this, members);
      const combined = combine(() => original.call(this, members), members);
      // Without promise hooks, only a call among the members shows whose race it is.
      const owner = PromiseOwner.current ?? links.get(combined)?.owner;
      if (owner !== undefined && name !== 'all') countLosers(combined, members, owner);
      return combined;
    };
    Reflect.set(Promise, name, wrapper);
    return () => Promise[name] === (wrapper as unknown) && Reflect.set(Promise, name, original);
  });
  return () => {
    for (const restore of restorers) restore();
  };
}

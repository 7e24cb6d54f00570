/**
 * Follows what a workflow function does with the promises of its calls, so that a `receive` that has lost a race takes
 * no signal, and `wf.race()` can find the calls behind its losers.
 *
 * They are native promises with another prototype, which sees `then()` and `await`. If the function is traced, so are
 * the promises of its async functions. See docs/decisions/0049-workflow-semantics.md.
 */
import { promiseField } from './promise-field.ts';
import { Link, type Origin } from './promise-link.ts';
import { isPlainPromise, observe, type PromiseJob, PromiseOwner } from './rejections.ts';

const links = /* @__PURE__ */ promiseField<Link>();
/** The promises that only pass on the outcome of another. Whoever has made one has also counted its use. */
const relays = /* @__PURE__ */ promiseField<true>();
/** The promise whose constructor has just been read, as `await` does before it creates the wrapper. */
let beingWrapped: Promise<unknown> | undefined;
/** The job in which a method of a followed promise was last read. */
let readIn: PromiseJob | undefined;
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

const isFollowed = (value: unknown): value is Promise<unknown> =>
  value instanceof Promise && Object.getPrototypeOf(value) === PROTOTYPE;

/** Returns the link of a promise that has the {@link PROTOTYPE}, or that is being resolved with such a promise. */
function linkOf(promise: Promise<unknown>): Link {
  const known = links.get(promise);
  if (known !== undefined) return known;
  const link = register(promise, new Link([]));
  link.isOpaque = true;
  return link;
}

/** Returns a promise that settles as late as an `await` of this one continues, so that the two keep their order. */
function relayOf(promise: Promise<unknown>): Promise<unknown> {
  const relay = new Promise((resolve) => resolve(promise));
  relays.set(relay, true);
  return relay;
}

function deriving(name: 'then' | 'finally'): PropertyDescriptor {
  function method(this: Promise<unknown>, ...callbacks: unknown[]): Promise<unknown> {
    const derive = (from: Promise<unknown>): Promise<unknown> =>
      natively(() => Reflect.apply(Promise.prototype[name], from, callbacks) as Promise<unknown>);
    if (isNative) return derive(this);
    const { current, job } = PromiseOwner;
    const link = linkOf(this);
    // To resolve a promise with this one, the runtime reads `then` at once, and calls it in a job of that promise.
    if (current?.isTraced && job !== undefined && job !== readIn) {
      if (!relays.get(job.promise)) linkOf(job.promise).waitFor(link);
      return derive(this);
    }
    if (current === undefined && link.isOpaque && link.owner === undefined) {
      // The promise has left the function, so what derives from it belongs to the application.
      link.addUsers(1);
      return derive(this);
    }
    return attach(derive(current?.isTraced ? relayOf(this) : this), new Link([link]));
  }
  return {
    get() {
      readIn = PromiseOwner.job;
      return method;
    },
    set(this: object, value: unknown) {
      Object.defineProperty(this, name, { value, writable: true, configurable: true });
    },
    configurable: true,
  };
}

/** Any constructor but `Promise` makes `await` wrap a promise in a new one, whose parent is the async function's. */
const WRAPPED: unknown = /* @__PURE__ */ Object.defineProperty(class extends Promise<unknown> {}, 'name', {
  value: 'Promise',
});

const PROTOTYPE: object = /* @__PURE__ */ Object.create(Promise.prototype, {
  // `await` reads this, and calls no method if it is `Promise`.
  constructor: {
    get(this: Promise<unknown>) {
      if (isNative || !isFollowed(this)) return Promise;
      if (PromiseOwner.current?.isTraced) {
        beingWrapped = this;
        return WRAPPED;
      }
      linkOf(this).addUsers(1);
      return Promise;
    },
  },
  then: deriving('then'),
  finally: deriving('finally'),
});

/** Call this for each promise that a traced function creates. Returns true if it is the wrapper of an `await`. */
export function trace(promise: Promise<unknown>, parent: Promise<unknown> | undefined): boolean {
  const awaited = beingWrapped;
  beingWrapped = undefined;
  if (parent === undefined) {
    if (isPlainPromise(promise)) void adopt(promise);
    return false;
  }
  if (isNative || awaited === parent || !isFollowed(parent)) return false;
  const link = linkOf(parent);
  if (awaited !== undefined) {
    relays.set(promise, true);
    link.waitFor(linkOf(awaited));
  }
  // The promise of an async function precedes what the function makes, unless an earlier microtask has called it.
  const { made } = PromiseOwner.current!;
  for (const each of made.splice(made.lastIndexOf(parent) + 1)) {
    const held = links.get(each);
    if (held !== undefined) link.hold(held);
  }
  return true;
}

function adopt<T>(promise: Promise<T>): Promise<T> {
  if (PromiseOwner.current?.isTraced) PromiseOwner.current.made.push(promise);
  return Object.setPrototypeOf(promise, PROTOTYPE);
}

function register(promise: Promise<unknown>, link: Link): Link {
  natively(() => observe(promise, link.settle, link.settle));
  links.set(promise, link);
  return link;
}

function attach<T>(promise: Promise<T>, link: Link): Promise<T> {
  register(promise, link);
  return adopt(promise);
}

/** Follows the promise of a call. Its rejection never counts as unhandled for the process. */
export const follow = <T>(promise: Promise<T>, origin: Origin): Promise<T> => attach(promise, new Link([], origin));

/** Whether {@link cancelPromise} reaches all the calls behind `value`. */
export const isCancellable = (value: unknown): boolean => links.get(value)?.isOpaque === false;

export const cancelPromise = (promise: Promise<unknown>): void => links.get(promise)?.cancel();

type Combinator = (this: unknown, members: Iterable<unknown>) => Promise<unknown>;

function combine(combinator: () => Promise<unknown>, members: readonly unknown[]): Promise<unknown> {
  const sources = members.filter(isFollowed).map(linkOf);
  if (sources.length === 0) return combinator();
  const link = new Link(sources);
  link.isOpaque ||= members.some(isOpaque);
  return attach(natively(combinator), link);
}

const isOpaque = (member: unknown): member is Promise<unknown> => member instanceof Promise && !links.get(member);

/** Without tracing, counts the async functions that are still running when a race has been decided. */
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
  natively(() => observe(race, onDecided, onDecided));
  return attach(race, new Link(members.map((member) => links.get(member)!)));
};

/**
 * Wraps the combinators, and returns a function that restores them. A member has no other way to learn that it has
 * lost. For other promises, the wrappers do what the originals do.
 */
export function watchCombinators(): () => void {
  const restorers = (['race', 'any', 'all', 'allSettled'] as const).map((name) => {
    const original = Promise[name] as Combinator;
    const wrapper: Combinator = function (iterable) {
      let members = iterable;
      try {
        if (!Array.isArray(iterable) && (PromiseOwner.current?.isTraced || isCollection(iterable)))
          members = [...iterable];
      } catch (error) {
        return Promise.reject(error);
      }
      if (isNative || !Array.isArray(members)) return original.call(this, members);
      const combined = combine(() => original.call(this, members), members);
      // Without promise hooks, only a call among the members shows whose race it is.
      const owner = PromiseOwner.current ?? links.get(combined)?.owner;
      if (owner?.isTraced === false && (name === 'race' || name === 'any')) countLosers(combined, members, owner);
      return combined;
    };
    Reflect.set(Promise, name, wrapper);
    return () => Promise[name] === (wrapper as unknown) && Reflect.set(Promise, name, original);
  });
  return () => {
    for (const restore of restorers) restore();
  };
}

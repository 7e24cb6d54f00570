/**
 * The promises of a workflow function's calls. They detect how the function uses them, so that a `receive` that has
 * lost a race takes no signal, and `wf.race()` can find the calls behind its losers.
 *
 * They are native promises with a prototype of their own, and settle exactly when a plain promise would. An `await`
 * reads their `constructor`. A combinator, such as `Promise.race()`, reads it too, and then passes the same resolving
 * function to the `then()` of each member. Once a member has called that function, the others have lost. A race may
 * also have members that are not calls, such as the promises of async functions. Those get the same prototype when
 * race-watch.ts sees them. See docs/internals/workflows.md#promises.
 */
import { EngineError } from '../../../../runtime/errors/engine-error.ts';
import { promiseField } from './promise-field.ts';
import { Link, NO_SOURCES, type Origin } from './promise-link.ts';
import { canWrapRaces, currentRaces } from './race-watch.ts';
import { isPlainPromise, observe } from './rejections.ts';

type Callback = (outcome: unknown) => unknown;

/** The built-in `Promise`. An async function returns its instances even if the global `Promise` has been replaced. */
const NativePromise = /* @__PURE__ */ (() => (async () => {})().constructor as PromiseConstructor)();
const RESOLVED = /* @__PURE__ */ NativePromise.resolve();
const links = /* @__PURE__ */ promiseField<Link>();
/**
 * The members of each race. A combinator, such as `Promise.race()`, passes the same resolving function to the `then()`
 * of every member, so that function is the map's key.
 */
const rivals = new WeakMap<object, Link[]>();
/**
 * The `Link` that tracks the promise whose `constructor` was read last. That read comes from an `await`, unless a
 * combinator calls the promise's `then()` next.
 */
let lastRead: Link | undefined;
/**
 * True while this file calls a native `then()` or `finally()`. Those read the promise's `constructor`, and such a read
 * must not count as an `await`.
 */
let isNative = false;

/**
 * Throws if the global `Promise` is frozen, or is an implementation whose callbacks could run after a turn has ended.
 */
export function checkPromise(): void {
  if (Promise === NativePromise && !canWrapRaces())
    throw new EngineError(
      'unsupported',
      'the global Promise is frozen, so the losers of a Promise.race could take the signals of a workflow: run its workers in a process that does not freeze it',
    );
  if (Promise !== NativePromise)
    throw new EngineError(
      'unsupported',
      'the global Promise has been replaced, for example by bluebird or zone.js, so a workflow could not be replayed: run its workers in a process that keeps the built-in Promise',
    );
}

function natively<T>(call: () => T): T {
  const wasNative = isNative;
  isNative = true;
  try {
    return call();
  } finally {
    isNative = wasNative;
  }
}

/**
 * Whether a callback is the built-in `resolve` or `reject` function of a promise. Those have no name and no source
 * text. If the same such function is passed to the `then()` of several promises, those promises are in a race, because
 * only its first call has an effect.
 */
const isResolver = (callback: unknown): callback is Callback =>
  typeof callback === 'function' &&
  callback.name === '' &&
  /^function ?\(\) \{\s*\[native code\]\s*\}$/.test(Function.prototype.toString.call(callback));

/**
 * Counts the promise in `lastRead` as awaited by the workflow function. Call it once it is clear that an `await` has
 * read that promise's `constructor`, because no combinator's `then()` has followed the read. Also call it at the end of
 * each turn.
 */
export function countAwait(): void {
  lastRead?.addUser();
  lastRead?.use(false);
  lastRead = undefined;
}

function then(this: Promise<unknown>, ...callbacks: [unknown, unknown]): Promise<unknown> {
  const derive = (passed: unknown[]): Promise<unknown> =>
    natively(() => Reflect.apply(NativePromise.prototype.then, this, passed) as Promise<unknown>);
  const source = links.get(this)!;
  const resolvers = callbacks.filter(isResolver);
  const isCombined = resolvers.length > 0 && lastRead === source;
  if (isCombined) lastRead = undefined;
  countAwait();
  if (!isCombined && resolvers.length === 2 && source.adopters > 0) {
    source.adopters--;
    return derive(callbacks);
  }
  const link = new Link([source]);
  const groups = resolvers.map((resolver) => rivals.getOrInsertComputed(resolver, () => []));
  const isByHand = !isCombined && source.isThenRead;
  source.use(isByHand);
  for (const group of groups) group.push(link);
  const watch = (callback: Callback) => (outcome: unknown) => {
    const isAlone = isCombined && groups.every(({ length }) => length === 1);
    for (const rival of rivals.get(callback)?.splice(0) ?? []) if (rival !== link) rival.lose();
    const result = callback(outcome);
    const next = links.get(followMember(result));
    if (next !== undefined) link.waitFor(next);
    else if ((isByHand || isAlone) && link.isDeadEnd) currentRaces()?.calledBack(isCombined);
    return result;
  };
  return attach(derive(callbacks.map((each) => (typeof each === 'function' ? watch(each as Callback) : each))), link);
}

const PROTOTYPE: object = /* @__PURE__ */ Object.create(NativePromise.prototype, {
  constructor: {
    get(this: Promise<unknown>) {
      if (isNative) return NativePromise;
      countAwait();
      lastRead = links.get(this);
      return NativePromise;
    },
  },
  then: {
    get(this: Promise<unknown>) {
      const link = links.get(this)!;
      const reset = (): void => {
        link.isThenRead = false;
      };
      if (!link.isThenRead) observe(RESOLVED, reset, reset);
      link.isThenRead = true;
      return then;
    },
  },
  finally: {
    value(this: Promise<unknown>, callback: () => void) {
      return natively(() => NativePromise.prototype.finally.call(this, callback));
    },
    writable: true,
  },
});

function attach<T>(promise: Promise<T>, link: Link): Promise<T> {
  observe(promise, link.settle, link.settle);
  links.set(promise, link);
  return Object.setPrototypeOf(promise, PROTOTYPE);
}

/**
 * Starts to track how the workflow function uses `promise`, and reports each use to `origin`. Returns `promise`. If the
 * promise rejects, that never counts as an unhandled rejection.
 */
export const follow = <T>(promise: Promise<T>, origin: Origin): Promise<T> =>
  attach(promise, new Link(NO_SOURCES, origin));

/**
 * Starts to track a value that workflow code has put into a race, if it is a plain built-in promise. Returns `value`.
 *
 * @param isRace False for a member of `Promise.all`.
 */
export function followMember(value: unknown, isRace: boolean = true): unknown {
  const races = isPlainPromise(value) && Object.isExtensible(value) ? currentRaces() : undefined;
  return races === undefined ? value : follow(value as Promise<unknown>, races.addRacer(isRace));
}

/** Whether `value` is the promise of a `wf` call or of a branch of `wf.race()`, or derives only from such promises. */
export const isCancellable = (value: unknown): boolean => links.get(value)?.isCancellable === true;

/**
 * Like `Promise.race()`, for promises that `follow()` tracks. Once the race is decided, it cancels the calls behind the
 * losing members.
 */
export function raceOf(members: readonly Promise<unknown>[]): Promise<unknown> {
  const sources = members.map((member) => links.get(member)!);
  const race = new Promise((resolve, reject) => {
    for (const member of members) void natively(() => NativePromise.prototype.then.call(member, resolve, reject));
  });
  const cancel = (): void => {
    for (const source of sources) source.cancel();
  };
  observe(race, cancel, cancel);
  for (const source of sources) source.use(false);
  return attach(race, new Link(sources));
}

/**
 * Attaches a value to a promise, as a `WeakMap` would, but in a private field. The promise hooks attach a value to
 * every promise of a workflow function, so the cost matters. A private field is much cheaper than a `WeakMap` entry,
 * both to set and to garbage-collect.
 */

export interface PromiseField<T> {
  /** Returns undefined for anything that has not been given a value. */
  get(promise: unknown): T | undefined;
  set(promise: Promise<unknown>, value: T): void;
}

/**
 * A base class whose constructor returns `target` instead of a new object. Constructing a subclass therefore adds the
 * subclass's private fields to `target`.
 */
class Existing {
  constructor(target: object) {
    // biome-ignore lint/correctness/noConstructorReturn: that is its purpose
    return target;
  }
}

/** Creates a private field that can be set on any promise. The application cannot see it. */
export function promiseField<T>(): PromiseField<T> {
  // Holds the values of frozen promises, because a runtime may refuse to add a private field to those.
  const frozen = new WeakMap<object, T>();
  class Field extends Existing {
    #value: T | undefined;

    static get(promise: unknown): T | undefined {
      if (typeof promise !== 'object' || promise === null) return undefined;
      return #value in promise ? promise.#value : frozen.get(promise);
    }

    static set(promise: object, value: T): void {
      if (#value in promise) promise.#value = value;
      else if (Object.isExtensible(promise)) new Field(promise).#value = value;
      else frozen.set(promise, value);
    }
  }
  return Field;
}

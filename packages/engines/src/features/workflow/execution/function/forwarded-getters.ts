/** Gives short-lived objects getters cheaply. An object literal with a getter gets a hash table of its own. */

const SOURCE = Symbol('source');

/**
 * Returns a function that adds these getters to an object. Each reads the property of that name from `source`. They are
 * own and enumerable, so that a spread copies their values.
 */
export function forwardedGetters<Name extends string>(
  ...names: Name[]
): <T extends object, S extends Record<Name, unknown>>(target: T, source: S) => T & Readonly<Pick<S, Name>> {
  const getters = names.map((name) => ({
    name,
    enumerable: true,
    configurable: true,
    get(this: { readonly [SOURCE]: Record<Name, unknown> }): unknown {
      return this[SOURCE][name];
    },
  }));
  return (target, source) => {
    Object.defineProperty(target, SOURCE, { value: source });
    for (const getter of getters) Object.defineProperty(target, getter.name, getter);
    return target as never;
  };
}

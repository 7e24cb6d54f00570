/**
 * State that belongs to an object of the application, such as its connection pool, rather than to one coordinator.
 * Several coordinators may use the same pool, and must then share its limits, listeners and warnings.
 *
 * State of a single coordinator belongs in its `Context`.
 */
const states = new WeakMap<object, Map<unknown, unknown>>();

/** Returns the one instance of `kind` for `owner`. It is created on first use, and collected with `owner`. */
export function stateOf<T>(owner: object, kind: new () => T): T;
export function stateOf<T>(owner: object, kind: unknown, create: () => T): T;
export function stateOf<T>(owner: object, kind: unknown, create?: () => T): T {
  let all = states.get(owner);
  if (all === undefined) {
    all = new Map();
    states.set(owner, all);
  }
  if (!all.has(kind)) all.set(kind, create === undefined ? new (kind as new () => T)() : create());
  return all.get(kind) as T;
}

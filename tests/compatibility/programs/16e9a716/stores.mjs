/** Replicated stores, which processes without a core and Redis both have. */
import { plain, same } from '../support/checks.mjs';
import { TEXT } from '../support/values.mjs';

/** One store of each type. */
export const storesOf = (node, options = {}) =>
  Object.fromEntries(
    ['register', 'counter', 'set', 'map', 'text', 'expiring'].map((type) => [
      type,
      node.store(`${type}s${options.replicas ?? ''}`, { type, ...options }),
    ]),
  );

/** What each type of store has under a key. */
export async function stored(what, stores, key) {
  const found = Object.fromEntries(
    await Promise.all(
      Object.entries(stores).map(async ([type, store]) => [type, await store.get(key, { timeoutMs: 30_000 })]),
    ),
  );
  same(what, plain({ ...found, set: [...found.set].sort() }), {
    register: { n: 1, list: [null, true, TEXT] },
    counter: 42,
    set: [TEXT, 'tea'],
    map: { x: ['x'], z: ['z'] },
    text: 'tea and 😀 milk',
    expiring: 'stays',
  });
}

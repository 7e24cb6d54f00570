/**
 * An observed-remove map from strings to CRDTs. Removing a key removes the observed part of its value, and only
 * concurrent updates survive ("reset-remove", as in Riak's maps; Almeida, Shoker, Baquero, JPDC 2018, section 7,
 * ormap).
 *
 * Nested values share the map's causal context, which remembers the dots of removed keys. Types built on dot stores
 * (flag, multi-value register, OR-set, OR-map) nest directly. Wrap all others with `embedded`.
 *
 *     const carts = orMap(orSet);
 *     const delta = carts.update(state, 'ann', (cart) => orSet.add(cart, 'milk', actor));
 */
import { textKey, wellFormedKey } from '../base/index.ts';
import { DotContext } from '../time/index.ts';
import { type Causal, type CausalType, causalType, contextOf } from './causal.ts';
import { type DotMap, dotMapStore, partOf } from './dot-map.ts';
import { PersistentMap } from './persistent-map/persistent-map.ts';

export type OrMap<S> = Causal<DotMap<S>>;

export interface OrMapType<S> extends CausalType<DotMap<S>> {
  /**
   * Returns a delta that applies `change` to a key. `change` receives the nested state and must return a delta of it.
   */
  update(state: OrMap<S>, key: string, change: (value: Causal<S>) => Causal<S>): OrMap<S>;
  /** Returns a delta that removes the observed part of the key's value. */
  remove(state: OrMap<S>, key: string): OrMap<S>;
  /** Returns the nested state, or undefined if the key is absent. Read it with the nested type's methods. */
  get(state: OrMap<S>, key: string): Causal<S> | undefined;
  /** Returns the keys in unspecified order. */
  keys(state: OrMap<S>): string[];
}

export function orMap<S>(values: CausalType<S>): OrMapType<S> {
  const nested = values.store;
  const type = causalType('or-map', 10, dotMapStore(nested));
  return {
    ...type,
    update: (state, changed, change) => {
      const key = wellFormedKey(changed, 'a key');
      const before = state.store.entries.get(key) ?? nested.empty;
      const delta = change({ store: before, context: state.context });
      return { store: partOf(key, delta.store), context: delta.context };
    },
    remove: (state, removed) => {
      const key = textKey(removed);
      const before = state.store.entries.get(key);
      if (before === undefined)
        return { store: { entries: PersistentMap.empty(), part: true }, context: DotContext.empty };
      return { store: partOf(key, nested.empty), context: contextOf(nested, before) };
    },
    get: (state, key) => {
      const store = state.store.entries.get(textKey(key));
      return store === undefined || nested.isEmpty(store) ? undefined : { store, context: state.context };
    },
    keys: (state) => {
      const keys: string[] = [];
      state.store.entries.forEach((value, key) => {
        if (!nested.isEmpty(value)) keys.push(key);
      });
      return keys;
    },
  };
}

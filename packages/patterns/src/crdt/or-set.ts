/**
 * Observed-remove set without tombstones. A removal cancels only the additions it has observed, so a concurrent
 * addition wins. Elements can be added again any number of times, and removals leave only one counter per actor.
 *
 * Bieniusa, Zawirski, Preguiça, Shapiro, Baquero, Balegas, Duarte, "An Optimized Conflict-Free Replicated Set", 2012;
 * Almeida, Shoker, Baquero, JPDC 2018, section 7 (aworset).
 *
 * Mutations and delta merges are O(log elements + actors). Merging two full sets is O(elements).
 */
import { textKey, wellFormedKey } from '../base/index.ts';
import { DotContext } from '../time/index.ts';
import { type Causal, type CausalType, causalType, contextOf } from './causal.ts';
import { type DotMap, dotMapStore, partOf } from './dot-map.ts';
import { type Dots, dotsStore, nothingCodec } from './dots.ts';
import { PersistentMap } from './persistent-map/persistent-map.ts';

export type OrSetStore = DotMap<Dots<true>>;
export type OrSet = Causal<OrSetStore>;

export interface OrSetType extends CausalType<OrSetStore> {
  /** Returns a delta in which `actor` adds the element. */
  add(state: OrSet, element: string, actor: string): OrSet;
  /**
   * Returns a delta that cancels the observed additions of the element. The delta is empty if the element is absent.
   */
  remove(state: OrSet, element: string): OrSet;
  /** Returns a delta that removes all observed elements. O(elements). */
  clear(state: OrSet): OrSet;
  has(state: OrSet, element: string): boolean;
  /** Returns the elements in unspecified order. */
  value(state: OrSet): string[];
}

const elements = dotsStore(nothingCodec);
const store = dotMapStore(elements);
const NOTHING: OrSet = { store: { entries: PersistentMap.empty(), part: true }, context: DotContext.empty };

export const orSet: OrSetType = {
  ...causalType('or-set', 9, store),
  add: (state, added, by) => {
    const element = wellFormedKey(added, 'an element');
    const actor = textKey(by, 'an actor');
    const dot = { actor, counter: state.context.last(actor) + 1, value: true as const };
    const before = state.store.entries.get(element);
    const context = before === undefined ? DotContext.ofOne(dot.actor, dot.counter) : contextOf(elements, before, dot);
    return { store: partOf<Dots<true>>(element, dot), context };
  },
  remove: (state, removed) => {
    const element = textKey(removed, 'an element');
    const before = state.store.entries.get(element);
    if (before === undefined) return NOTHING;
    return { store: partOf(element, elements.empty), context: contextOf(elements, before) };
  },
  clear: (state) => {
    let entries = state.store.entries;
    state.store.entries.forEach((_dots, element) => {
      entries = entries.set(element, elements.empty);
    });
    return { store: { entries, part: true }, context: contextOf(store, state.store) };
  },
  has: (state, element) => !elements.isEmpty(state.store.entries.get(textKey(element, 'an element')) ?? elements.empty),
  value: (state) => {
    const present: string[] = [];
    state.store.entries.forEach((dots, element) => {
      if (!elements.isEmpty(dots)) present.push(element);
    });
    return present;
  },
};

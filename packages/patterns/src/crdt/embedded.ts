/**
 * Wraps any CRDT so that it can be an OR-map value, or can be reset.
 *
 * Each actor stores its contribution under one dot, and every update replaces that dot with a new one. The value is the
 * merge of all contributions. A removal deletes the dots that it has observed.
 *
 * The `keep` mode decides what an update restores if it is concurrent with a removal:
 * - `own` (for counters, registers and sets): all of that actor's changes, including those before the removal, and
 *   nothing from other actors. An actor that has seen the removal starts from empty, so old increments do not leak into
 *   a reused key (Riak's "embedded counter" defect).
 * - `everything` (for text, whose blocks refer to each other): the whole value as that actor saw it.
 *
 * Baquero, Almeida, Lerche, "The Problem with Embedded CRDT Counters and a Solution", PaPoC 2016, describes the
 * trade-off.
 */
import { textKey } from '../base/index.ts';
import { type Causal, type CausalType, causalType, contextOf } from './causal.ts';
import type { Crdt } from './crdt.ts';
import { type Dots, dotsOf, dotsStore, listOf } from './dots.ts';

export type Embedded<C> = Causal<Dots<C>>;

export interface EmbeddedType<C> extends CausalType<Dots<C>> {
  /**
   * Returns a delta that applies `change`, which receives the inner state and must return a delta of the inner type.
   */
  update(state: Embedded<C>, actor: string, change: (value: C) => C): Embedded<C>;
  /** Returns a delta that removes all observed contributions. */
  reset(state: Embedded<C>): Embedded<C>;
  /** Returns the inner state. Takes one merge per actor. */
  inner(state: Embedded<C>): C;
}

export function embedded<C>(inner: Crdt<C>, keep: 'own' | 'everything' = 'own'): EmbeddedType<C> {
  const store = dotsStore<C>(inner);
  const merged = (dots: Dots<C>): C => listOf(dots).reduce((value, dot) => inner.merge(value, dot.value), inner.empty);
  return {
    ...causalType(`embedded ${inner.name}`, 11, store),
    update: (state, by, change) => {
      const actor = textKey(by, 'an actor');
      const replaced = keep === 'own' ? dotsOf(listOf(state.store).filter((dot) => dot.actor === actor)) : state.store;
      const value = inner.merge(merged(replaced), change(merged(state.store)));
      const dot = { actor, counter: state.context.last(actor) + 1, value };
      return { store: dot, context: contextOf(store, replaced, dot) };
    },
    reset: (state) => ({ store: store.empty, context: contextOf(store, state.store) }),
    inner: (state) => merged(state.store),
  };
}

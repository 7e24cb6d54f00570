/**
 * A multi-value register. It keeps all concurrent writes as siblings, and a write replaces the values it has observed.
 * Values are never compared, so two concurrent writes of the same value are two siblings.
 *
 * DeCandia et al., "Dynamo", SOSP 2007; Almeida, Shoker, Baquero, JPDC 2018, section 7 (mvreg).
 */
import { textKey } from '../base/index.ts';
import { keptValue } from './binary.ts';
import { type Causal, type CausalType, causalType, contextOf } from './causal.ts';
import type { Codec } from './crdt.ts';
import { type Dots, dotsStore, listOf } from './dots.ts';

export type MvRegister<T> = Causal<Dots<T>>;

export interface MvRegisterType<T> extends CausalType<Dots<T>> {
  /** Returns a delta that replaces every value in `state`. Throws if the codec cannot encode the value. */
  set(state: MvRegister<T>, value: T, actor: string): MvRegister<T>;
  /** Returns a delta that removes every value in `state`. */
  clear(state: MvRegister<T>): MvRegister<T>;
  /** Returns the siblings, ordered by actor. The result is empty if the register was never written or was cleared. */
  value(state: MvRegister<T>): T[];
}

export function mvRegister<T>(codec: Codec<T>): MvRegisterType<T> {
  const store = dotsStore(codec);
  return {
    ...causalType('mv-register', 8, store),
    set: (state, value, by) => {
      const actor = textKey(by, 'an actor');
      const dot = { actor, counter: state.context.last(actor) + 1, value: keptValue(codec, value) };
      return { store: dot, context: contextOf(store, state.store, dot) };
    },
    clear: (state) => ({ store: store.empty, context: contextOf(store, state.store) }),
    value: (state) => listOf(state.store).map(({ value }) => value),
  };
}

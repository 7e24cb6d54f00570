/**
 * A boolean flag in which an enable wins over a concurrent disable. Almeida, Shoker, Baquero, "Delta State Replicated
 * Data Types", JPDC 2018, section 7 (ewflag).
 */
import { textKey } from '../base/index.ts';
import { type Causal, type CausalType, causalType, contextOf } from './causal.ts';
import { type Dots, dotsStore, nothingCodec } from './dots.ts';

export type EnableWinsFlag = Causal<Dots<true>>;

export interface EnableWinsFlagType extends CausalType<Dots<true>> {
  /** Returns a delta in which `actor` enables the flag. */
  enable(state: EnableWinsFlag, actor: string): EnableWinsFlag;
  /** Returns a delta that cancels all observed enables. */
  disable(state: EnableWinsFlag): EnableWinsFlag;
  value(state: EnableWinsFlag): boolean;
}

const store = dotsStore(nothingCodec);

export const enableWinsFlag: EnableWinsFlagType = {
  ...causalType('enable-wins-flag', 7, store),
  enable: (state, by) => {
    const actor = textKey(by, 'an actor');
    const dot = { actor, counter: state.context.last(actor) + 1, value: true as const };
    return { store: dot, context: contextOf(store, state.store, dot) };
  },
  disable: (state) => ({ store: store.empty, context: contextOf(store, state.store) }),
  value: (state) => !store.isEmpty(state.store),
};

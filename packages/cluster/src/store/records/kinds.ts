/** What a key may hold, and how changes meet that were made at once. */
import {
  bytesCodec,
  type Causal,
  type CausalType,
  type Crdt,
  type Dated,
  type Dots,
  dated,
  type Embedded,
  embedded,
  type Json,
  jsonCodec,
  type MvRegister,
  mvRegister,
  type OrMap,
  type OrMapType,
  type OrSet,
  orMap,
  orSet,
  type PnCounter,
  pnCounter,
  type TextState,
  text,
} from '@quorate/patterns/crdt';
import { type Marks, marksType } from '../tombstones/tombstone-page.ts';

export type Written = Dated<Json>;
/** Bytes that a gateway keeps under a name of its own. */
export type Cell = Dated<Uint8Array>;

export const registerType: ReturnType<typeof mvRegister<Written>> = mvRegister(dated(jsonCodec));
export const counterType: ReturnType<typeof embedded<PnCounter>> = embedded(pnCounter);
export const mapType: ReturnType<typeof orMap<Dots<Written>>> = orMap(registerType);
export const setType: typeof orSet = orSet;
export const cellType: ReturnType<typeof mvRegister<Cell>> = mvRegister(dated(bytesCodec));
export const cellsType: ReturnType<typeof orMap<Dots<Cell>>> = orMap(cellType);

export interface States {
  readonly register: MvRegister<Written>;
  readonly counter: Embedded<PnCounter>;
  readonly set: OrSet;
  readonly map: OrMap<Dots<Written>>;
  readonly cells: OrMap<Dots<Cell>>;
  readonly text: TextState;
  readonly marks: Marks;
}
export type KindName = keyof States;

/** One kind of data. A state of nothing still says what was removed. */
export interface Kind<S> {
  readonly crdt: Crdt<S>;
  isNothing(state: S): boolean;
  /** Delta: all that was seen is gone. */
  clear(state: S): S;
}

const kind = <S>(crdt: CausalType<S>, clear: (state: Causal<S>) => Causal<S>): Kind<Causal<S>> => ({
  crdt,
  isNothing: ({ store }) => crdt.store.isEmpty(store),
  clear,
});

export const kinds: { readonly [K in KindName]: Kind<States[K]> } = {
  register: kind(registerType, registerType.clear),
  counter: kind(counterType, counterType.reset),
  set: kind(setType, setType.clear),
  map: kind(mapType, (state) => cleared(mapType, state)),
  cells: kind(cellsType, (state) => cleared(cellsType, state)),
  text: {
    crdt: text,
    isNothing: (state) => text.length(state) === 0,
    clear: (state) => text.delete(state, 0, text.length(state)),
  },
  marks: { crdt: marksType, isNothing: (state) => state.length === 0, clear: () => marksType.empty },
};

function cleared<S>(type: OrMapType<S>, state: OrMap<S>): OrMap<S> {
  const removals = type.keys(state).map((name) => type.remove(state, name));
  return type.merge(type.empty, mergeAll(type, removals));
}

/** By halves: one after the other, each would cost as much as all before it, whose writes lie scattered. */
export function mergeAll<S>(type: Crdt<S>, deltas: readonly S[]): S {
  if (deltas.length <= 1) return deltas[0] ?? type.empty;
  const half = deltas.length >> 1;
  return type.merge(mergeAll(type, deltas.slice(0, half)), mergeAll(type, deltas.slice(half)));
}

/** By their number on the wire. A number is never reused. */
export const KIND_NAMES: readonly KindName[] = ['register', 'counter', 'set', 'map', 'cells', 'text', 'marks'];

/** Whether its states are dots under a context. */
export const isCausal = (kind: KindName): boolean => kind !== 'text' && kind !== 'marks';

/** The CRDTs that a key can hold. */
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
/** A timestamped byte string, the value of one cell in a `CellStore`. */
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

/** A type of value. A state without a value still records which writes were removed. */
export interface Kind<S> {
  readonly crdt: Crdt<S>;
  isNothing(state: S): boolean;
  /** Returns the delta that removes all observed writes. */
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

/** Merges pairwise. Merging one delta at a time would be quadratic, because the accumulated context is fragmented. */
export function mergeAll<S>(type: Crdt<S>, deltas: readonly S[]): S {
  if (deltas.length <= 1) return deltas[0] ?? type.empty;
  const half = deltas.length >> 1;
  return type.merge(mergeAll(type, deltas.slice(0, half)), mergeAll(type, deltas.slice(half)));
}

/** The kinds, by their number on the wire and on disk. Numbers are never reused. */
export const KIND_NAMES: readonly KindName[] = ['register', 'counter', 'set', 'map', 'cells', 'text', 'marks'];

/** Whether the kind's states consist of a dot store and a causal context. */
export const isCausal = (kind: KindName): boolean => kind !== 'text' && kind !== 'marks';

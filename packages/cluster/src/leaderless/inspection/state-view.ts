/** Converts CRDT states to JSON for display. */
import { latestFirst, pnCounter, text } from '@quorate/patterns/crdt';
import {
  cellsType,
  cellType,
  counterType,
  type KindName,
  mapType,
  registerType,
  type States,
  setType,
} from '../records/kinds.ts';

const decoder: TextDecoder = new TextDecoder();

const views: { readonly [K in KindName]: (state: States[K]) => unknown } = {
  register: (state) => latestFirst(registerType.value(state)),
  counter: (state) => pnCounter.value(counterType.inner(state)),
  set: (state) => setType.value(state).sort(),
  map: (state) =>
    byName(mapType.keys(state), (name) => {
      const values = latestFirst(registerType.value(mapType.get(state, name)!));
      return values.length === 1 ? values[0] : { siblings: values };
    }),
  cells: (state) =>
    byName(cellsType.keys(state), (name) => {
      const values = latestFirst(cellType.value(cellsType.get(state, name)!)).map((bytes) => decoder.decode(bytes));
      return values.length === 1 ? values[0] : { siblings: values };
    }),
  text: (state) => text.value(state),
  marks: (state) => state,
};

export function viewOf<K extends KindName>(kind: K, state: States[K]): unknown {
  return views[kind](state);
}

function byName(names: readonly string[], view: (name: string) => unknown): Record<string, unknown> {
  return Object.fromEntries([...names].sort().map((name) => [name, view(name)]));
}

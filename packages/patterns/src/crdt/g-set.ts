/** A grow-only set, whose merge is the union. Shapiro et al., "A Comprehensive Study …", 2011, specification 11. */
import { textKey, wellFormedKey } from '../base/index.ts';
import type { Crdt } from './crdt.ts';
import { type MergeRule, PersistentMap } from './persistent-map/persistent-map.ts';

export type GSet = PersistentMap<true>;

export interface GSetType extends Crdt<GSet> {
  /** Returns a delta that adds the element. It does not depend on the current state. */
  add(element: string): GSet;
  has(state: GSet, element: string): boolean;
  /** Returns the elements in unspecified order. */
  value(state: GSet): string[];
}

const UNION: MergeRule<true> = { both: (mine) => mine, theirs: (theirs) => theirs };

/**
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/leaderless/records/kinds.ts.
 */
export const gSet: GSetType = {
  name: 'g-set',
  code: 5,
  empty: PersistentMap.empty(),
  merge: (a, b) => a.merge(b, UNION),
  equals: (a, b) => a.equals(b, Object.is),
  write: (state, writer) => {
    writer.uint(state.size);
    state.forEach((_true, element) => {
      writer.text(element);
    });
  },
  read: (reader) => PersistentMap.of(Array.from({ length: reader.count() }, () => [reader.text(), true as const])),
  add: (element) => PersistentMap.ofOne<true>(wellFormedKey(element, 'an element'), true),
  has: (state, element) => state.has(textKey(element, 'an element')),
  value: (state) => state.keys(),
};

/**
 * A two-phase set, in which a removed element can never be added again. Shapiro et al., "A Comprehensive Study …",
 * 2011, specification 12.
 *
 * A removed element is kept permanently as a tombstone, and only as that. This suits ids that must never be reused. Use
 * an OR-set if elements may be added again.
 */
import { assert } from '../base/index.ts';
import type { Crdt } from './crdt.ts';
import { type GSet, gSet } from './g-set.ts';

export interface TwoPhaseSet {
  /** Elements that were added and not removed. */
  readonly present: GSet;
  readonly removed: GSet;
}

export interface TwoPhaseSetType extends Crdt<TwoPhaseSet> {
  /** Returns a delta that adds the element. Any removal, earlier or later, overrides it. */
  add(element: string): TwoPhaseSet;
  /** Returns a delta that removes the element permanently, even if it has not been added yet. */
  remove(element: string): TwoPhaseSet;
  has(state: TwoPhaseSet, element: string): boolean;
  value(state: TwoPhaseSet): string[];
}

/**
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/leaderless/records/kinds.ts.
 */
export const twoPhaseSet: TwoPhaseSetType = {
  name: 'two-phase-set',
  code: 6,
  empty: { present: gSet.empty, removed: gSet.empty },
  merge: (a, b) => {
    const removed = gSet.merge(a.removed, b.removed);
    let present = a.present;
    b.present.forEach((_true, element) => {
      if (!removed.has(element)) present = present.set(element, true);
    });
    b.removed.forEach((_true, element) => {
      present = present.delete(element);
    });
    return present === a.present && removed === a.removed ? a : { present, removed };
  },
  equals: (a, b) => gSet.equals(a.present, b.present) && gSet.equals(a.removed, b.removed),
  write: (state, writer) => {
    gSet.write(state.present, writer);
    gSet.write(state.removed, writer);
  },
  read: (reader) => {
    const present = gSet.read(reader);
    const removed = gSet.read(reader);
    removed.forEach((_true, element) => {
      assert(!present.has(element), `element ${element} must not be both present and removed`);
    });
    return { present, removed };
  },
  add: (element) => ({ present: gSet.add(element), removed: gSet.empty }),
  remove: (element) => ({ present: gSet.empty, removed: gSet.add(element) }),
  has: (state, element) => gSet.has(state.present, element),
  value: (state) => gSet.value(state.present),
};

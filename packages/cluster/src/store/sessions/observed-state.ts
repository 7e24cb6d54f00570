/**
 * How much of a key somebody has seen: its state without the values. That is the writes that have happened, and those of them that still count; so it is a flag, and merges as
 * one. The first alone, a version vector, would not do: a removal is no write, and adds nothing to it.
 */
import { type CausalType, dotsOf, type EnableWinsFlag, enableWinsFlag } from '@quorate/patterns/crdt';
import type { Dot } from '@quorate/patterns/time';
import { isCausal, type KindName, kinds, type States } from '../records/kinds.ts';

export type ObservedState = EnableWinsFlag;

/** A text is no store of dots. */
export function expectSessionSupport(store: string, kind: KindName): void {
  if (!isCausal(kind))
    throw new TypeError(
      `store "${store}": sessions do not support text stores; pass the result of \`save\` to \`merge\` instead`,
    );
}

/** Of a state or a change. O(what it holds). */
export function observedStateOf<K extends KindName>(kind: K, state: States[K]): ObservedState {
  const { store, context } = state as States['set'];
  const dots: (Dot & { readonly value: true })[] = [];
  (kinds[kind].crdt as unknown as CausalType<typeof store>).store.forEachDot(store, ({ actor, counter }) => {
    dots.push({ actor, counter, value: true });
  });
  dots.sort((a, b) => (a.actor === b.actor ? a.counter - b.counter : a.actor < b.actor ? -1 : 1));
  return { store: dotsOf(dots), context };
}

/** One call of a session about one key: what it must not fall behind, and who hears what it comes to see. */
export class SessionGuard {
  readonly wanted: ObservedState;
  readonly saw: (seen: ObservedState) => void;

  constructor(wanted: ObservedState, saw: (seen: ObservedState) => void) {
    this.wanted = wanted;
    this.saw = saw;
  }

  /** Whether that has all that is wanted; then it counts as seen. */
  accepts(seen: ObservedState): boolean {
    if (enableWinsFlag.merge(seen, this.wanted) !== seen) return false;
    this.saw(seen);
    return true;
  }
}

export const SESSION_AHEAD = 'its session has seen a newer version than any reachable process has';

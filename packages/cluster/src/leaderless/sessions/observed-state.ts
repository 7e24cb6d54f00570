/**
 * What a session has observed of a key: its state without the values. That is the writes that have happened and the
 * subset that is still live, which has the structure of an enable-wins flag. A version vector alone would not do,
 * because a removal does not advance it.
 */
import { type CausalType, dotsOf, type EnableWinsFlag, enableWinsFlag } from '@quorate/patterns/crdt';
import type { Dot } from '@quorate/patterns/time';
import { isCausal, type KindName, kinds, type States } from '../records/kinds.ts';

export type ObservedState = EnableWinsFlag;

/** Throws for texts, which have no causal context. */
export function expectSessionSupport(store: string, kind: KindName): void {
  if (!isCausal(kind))
    throw new TypeError(
      `store "${store}": sessions do not support text stores; pass the result of \`save\` to \`merge\` instead`,
    );
}

/** Strips the values from a state or change. O(size). */
export function observedStateOf<K extends KindName>(kind: K, state: States[K]): ObservedState {
  const { store, context } = state as States['set'];
  const dots: (Dot & { readonly value: true })[] = [];
  (kinds[kind].crdt as unknown as CausalType<typeof store>).store.forEachDot(store, ({ actor, counter }) => {
    dots.push({ actor, counter, value: true });
  });
  dots.sort((a, b) => (a.actor === b.actor ? a.counter - b.counter : a.actor < b.actor ? -1 : 1));
  return { store: dotsOf(dots), context };
}

/**
 * Connects one call on one key to its session. The call must see at least `wanted`, and reports what it sees to `saw`.
 */
export class SessionGuard {
  readonly wanted: ObservedState;
  readonly saw: (seen: ObservedState) => void;

  constructor(wanted: ObservedState, saw: (seen: ObservedState) => void) {
    this.wanted = wanted;
    this.saw = saw;
  }

  /** Returns whether a state includes everything that is wanted, and if so records it as seen. */
  accepts(seen: ObservedState): boolean {
    if (enableWinsFlag.merge(seen, this.wanted) !== seen) return false;
    this.saw(seen);
    return true;
  }
}

export const SESSION_AHEAD = 'its session has seen a newer version than any reachable process has';

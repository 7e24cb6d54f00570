/**
 * The state of a causal CRDT, which supports removal without tombstones. The store holds each value under the dot of
 * the write that created it. The causal context holds all dots seen. A dot that is in the context but not in the store
 * was removed, so removals take no space.
 *
 * Almeida, Shoker, Baquero, "Delta State Replicated Data Types", JPDC 2018, section 7: figure 7 (causal context and dot
 * stores) and the join
 *
 *     (s, c) ⊔ (s', c') = ((s ∩ s') ∪ (s ∖ c') ∪ (s' ∖ c), c ∪ c')
 *
 * Contexts track gaps exactly (see `DotContext`), so deltas may arrive out of order. Causal delivery is not required.
 */
import { assert } from '../base/index.ts';
import { type Dot, DotContext } from '../time/index.ts';
import type { Crdt } from './crdt.ts';
import { readContext, type StateReader, type StateWriter, writeContext } from './state-bytes.ts';

export interface Causal<S> {
  readonly store: S;
  readonly context: DotContext;
}

/** The operations on one kind of dot store, including its join (see {@link Causal}). */
export interface DotStore<S> {
  /** The store without dots. In a delta, it removes every dot in the delta's context. */
  readonly empty: S;
  isEmpty(store: S): boolean;
  /** Joins `a` (with context `ca`) and `b` (with context `cb`). Returns `a` itself if nothing changes. */
  join(a: S, ca: DotContext, b: S, cb: DotContext): S;
  forEachDot(store: S, visit: (dot: Dot) => void): void;
  equals(a: S, b: S): boolean;
  /** Writes the store. The context precedes it, so all actor names are already in the writer's name table. */
  write(store: S, writer: StateWriter): void;
  read(reader: StateReader): S;
}

/** A CRDT built on a dot store. The `Crdt` methods handle standalone states, and `store` handles OR-map values. */
export interface CausalType<S> extends Crdt<Causal<S>> {
  readonly store: DotStore<S>;
}

export function causalType<S>(name: string, code: number, store: DotStore<S>): CausalType<S> {
  return {
    name,
    code,
    store,
    empty: { store: store.empty, context: DotContext.empty },
    merge: (a, b) => {
      if (a === b) return a;
      const context = a.context.merge(b.context);
      const joined = store.join(a.store, a.context, b.store, b.context);
      return joined === a.store && context === a.context ? a : { store: joined, context };
    },
    equals: (a, b) => a.context.equals(b.context) && store.equals(a.store, b.store),
    write: ({ store: written, context }, writer) => {
      writeContext(context, writer);
      store.write(written, writer);
    },
    read: (reader) => {
      const context = readContext(reader);
      const read = store.read(reader);
      store.forEachDot(read, ({ actor, counter }) => {
        assert(context.has(actor, counter), 'every dot of a store must be in its context');
      });
      return { store: read, context };
    },
  };
}

/** Returns the context of all dots in a store plus `more`, for a delta that overwrites them. O(dots log dots). */
export function contextOf<S>(store: DotStore<S>, of: S, ...more: Dot[]): DotContext {
  const dots = more;
  store.forEachDot(of, (dot) => dots.push(dot));
  return dots.length === 1 ? DotContext.ofOne(dots[0]!.actor, dots[0]!.counter) : DotContext.of(dots);
}

/**
 * Compact tombstones: a deleted key leaves one number behind.
 *
 * A replica must remember which writes a deletion covered, so that a delayed write or an old disk cannot bring the key
 * back. It need not remember the key if the writes can be identified without it. A node therefore writes each key under
 * a separate actor ID, made of its run and a serial number. Of a deleted key only a mark remains, such as "the first
 * three writes of actor 4711 are deleted". Marks are stored in pages, which are replicated like other data.
 *
 * A mark states the same as the deleted key did, and stays true permanently. Nodes need not agree on when to drop a key
 * or know which nodes may return, and a node that loses its marks recovers them like any other data.
 */
import type { Causal, CausalType } from '@quorate/patterns/crdt';
import { DotContext, VectorClock } from '@quorate/patterns/time';
import type { Entry } from '../records/entry.ts';
import { isCausal, type KindName, kinds, type States } from '../records/kinds.ts';
import { MARKS_PER_PAGE, type Marks } from './tombstone-page.ts';

const NUMBER_MARK = ':';
/** The number of hexadecimal digits at the end of an actor ID that give its position in its page. */
const PLACE_DIGITS = Math.log2(MARKS_PER_PAGE) / 4;

const pageOf = (actor: string): string => actor.slice(0, -PLACE_DIGITS);
const placeOf = (actor: string): number => Number.parseInt(actor.slice(-PLACE_DIGITS), 16);
/** Whether an actor ID is per key, so that it can have a mark. */
export const isNumbered = (actor: string): boolean => actor.includes(NUMBER_MARK) && placeOf(actor) >= 0;

/** Allocates the per-key actor IDs of one run of a process. */
export class ActorIds {
  readonly #run: string;
  readonly #prefix: string;
  #next = MARKS_PER_PAGE;

  constructor(run: string) {
    this.#run = run;
    this.#prefix = run + NUMBER_MARK;
  }

  has(actor: string): boolean {
    return actor.startsWith(this.#prefix);
  }

  /** Returns the ID under which this run has written the key before, or an unused one. */
  of<K extends KindName>(kind: K, state: States[K]): string {
    if (!isCausal(kind)) return this.#run;
    const { actors } = (state as Causal<unknown>).context;
    return actors.find((actor) => this.has(actor)) ?? this.#prefix + (this.#next++).toString(16);
  }
}

/** Whether marks can represent this context: it has no gaps, and only per-key actor IDs. */
export function mayBeMarked(context: DotContext): boolean {
  return context.actors.every((actor) => isNumbered(actor) && isUnbroken(context.runsOf(actor)));
}

type OfKind = Pick<Entry, 'kind' | 'state'>;

/** Returns the actor IDs in a key's state. Empty for types that do not use marks. */
export function writersOf({ kind, state }: OfKind): readonly string[] {
  return isCausal(kind) ? (state as Causal<unknown>).context.actors : [];
}

/**
 * Returns the writes of the actors whose values have all been overwritten, as far as marks can represent them. The key
 * must be of a type that uses marks.
 */
export function spentOf({ kind, state }: OfKind): DotContext {
  const { store, context } = state as Causal<unknown>;
  const counting = new Set<string>();
  (kinds[kind].crdt as unknown as CausalType<unknown>).store.forEachDot(store, ({ actor }) => counting.add(actor));
  const spent = context.actors.filter(
    (actor) => !counting.has(actor) && isNumbered(actor) && isUnbroken(context.runsOf(actor)),
  );
  return DotContext.fromClock(VectorClock.of(spent.map((actor) => [actor, context.last(actor)])));
}

/** Returns the marks, by page, that declare all these writes deleted. */
export function marksOf(contexts: readonly DotContext[]): Map<string, Marks> {
  const pages = new Map<string, number[]>();
  for (const context of contexts)
    for (const actor of context.actors) {
      const marks = pages.get(pageOf(actor)) ?? [];
      pages.set(pageOf(actor), marks);
      while (marks.length <= placeOf(actor)) marks.push(0);
      marks[placeOf(actor)] = context.last(actor);
    }
  return pages;
}

export interface MergedBesideMarks<S> {
  /** The received change, with the marks applied. */
  readonly change: S;
  readonly merged: S;
  /** The pages that the sender appears to lack. */
  readonly lacked: readonly string[];
}

export class Tombstones {
  readonly #page: (name: string) => Marks;

  constructor(page: (name: string) => Marks) {
    this.#page = page;
  }

  /** Returns the deleted writes of these actors. */
  of(actors: readonly string[]): DotContext {
    return DotContext.fromClock(VectorClock.of(actors.map((actor) => [actor, this.#mark(actor)])));
  }

  /** Applies the marks of a state's actors, and of those in `besides`, to the state. */
  applyTo<K extends KindName>(kind: K, state: States[K], besides: readonly string[] = []): States[K] {
    const type = kinds[kind].crdt as unknown as CausalType<unknown>;
    const own = state as unknown as Causal<unknown>;
    const context = this.of([...new Set([...own.context.actors, ...besides])]);
    return type.merge(own, { store: type.store.empty, context }) as States[K];
  }

  /**
   * Merges a received state as if the marks were still part of the key. Actors with only deleted writes are omitted
   * from the result. A key that is repeatedly deleted and recreated would otherwise accumulate them from replicas that
   * have not dropped it yet.
   */
  merge<K extends KindName>(kind: K, state: States[K], received: States[K]): MergedBesideMarks<States[K]> {
    const type = kinds[kind].crdt as unknown as CausalType<unknown>;
    const [before, change] = [state, received] as unknown as [Causal<unknown>, Causal<unknown>];
    const plain = type.merge(before, change);
    const spent = plain.context.actors.filter((actor) => plain.context.last(actor) <= this.#mark(actor));
    const unknown = change.context.actors.filter((actor) => !hasAll(before.context.runsOf(actor), this.#mark(actor)));
    if (spent.length + unknown.length === 0) return { change: received, merged: plain as States[K], lacked: [] };
    const removal = { store: type.store.empty, context: this.of([...new Set([...spent, ...unknown])]) };
    const { store, context } = type.merge(plain, removal);
    const merged = { store, context: context.without(spent) };
    const behind = new Set(spent.filter((actor) => change.context.last(actor) > 0));
    // The change may contain a deleted write next to a later one of the same actor.
    type.store.forEachDot(change.store, ({ actor, counter }) => counter <= this.#mark(actor) && behind.add(actor));
    return {
      change: type.merge(change, removal) as States[K],
      merged: (type.equals(merged, before) ? before : merged) as States[K],
      lacked: [...behind].map(pageOf),
    };
  }

  #mark(actor: string): number {
    return isNumbered(actor) ? (this.#page(pageOf(actor))[placeOf(actor)] ?? 0) : 0;
  }
}

const isUnbroken = (runs: readonly number[]): boolean => runs.length === 2 && runs[0] === 1;
const hasAll = (runs: readonly number[], last: number): boolean => last === 0 || (runs[0] === 1 && runs[1]! >= last);

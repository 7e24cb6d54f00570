/**
 * What is left of deleted keys: a number each. A replica must remember which writes a removal has seen, for one that comes late, or from a disk that was put aside, is not to bring
 * the key back. It need not remember the key, if the writes can be told without it. So a process writes to each key under a name of its own, its run and a number; and of a key
 * that holds nothing any more only this stays: "the first three writes of number 4711 are gone". Such marks stand in pages, which are data like any other.
 *
 * A mark says what the deleted key has said, and is true for ever. So nobody need agree on when a key is dropped, nobody need know who may come back, and who loses marks with his
 * disk only lacks something, as ever.
 */
import type { Causal, CausalType } from '@quorate/patterns/crdt';
import { DotContext, VectorClock } from '@quorate/patterns/time';
import type { Entry } from '../records/entry.ts';
import { isCausal, type KindName, kinds, type States } from '../records/kinds.ts';
import { MARKS_PER_PAGE, type Marks } from './tombstone-page.ts';

const NUMBER_MARK = ':';
/** Hexadecimal digits at the end of a name, that say where on its page it stands. */
const PLACE_DIGITS = Math.log2(MARKS_PER_PAGE) / 4;

const pageOf = (actor: string): string => actor.slice(0, -PLACE_DIGITS);
const placeOf = (actor: string): number => Number.parseInt(actor.slice(-PLACE_DIGITS), 16);
/** Whether marks can say anything about its writes. */
export const isNumbered = (actor: string): boolean => actor.includes(NUMBER_MARK) && placeOf(actor) >= 0;

/** The names under which one run of a process writes. */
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

  /** The one that has written to this key before, or one that has never been used. */
  of<K extends KindName>(kind: K, state: States[K]): string {
    if (!isCausal(kind)) return this.#run;
    const { actors } = (state as Causal<unknown>).context;
    return actors.find((actor) => this.has(actor)) ?? this.#prefix + (this.#next++).toString(16);
  }
}

/** Whether marks can say all that this says: none of its writes is missing, and all have such names. */
export function mayBeMarked(context: DotContext): boolean {
  return context.actors.every((actor) => isNumbered(actor) && isUnbroken(context.runsOf(actor)));
}

type OfKind = Pick<Entry, 'kind' | 'state'>;

/** None of a kind that knows no marks. */
export function writersOf({ kind, state }: OfKind): readonly string[] {
  return isCausal(kind) ? (state as Causal<unknown>).context.actors : [];
}

/** The writes of those names of which none counts any more, as far as marks can say so. Of a key that has `writersOf`. */
export function spentOf({ kind, state }: OfKind): DotContext {
  const { store, context } = state as Causal<unknown>;
  const counting = new Set<string>();
  (kinds[kind].crdt as unknown as CausalType<unknown>).store.forEachDot(store, ({ actor }) => counting.add(actor));
  const spent = context.actors.filter(
    (actor) => !counting.has(actor) && isNumbered(actor) && isUnbroken(context.runsOf(actor)),
  );
  return DotContext.fromClock(VectorClock.of(spent.map((actor) => [actor, context.last(actor)])));
}

/** By page: all these writes are gone. */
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
  /** What has come, with what the marks say about it. */
  readonly change: S;
  readonly merged: S;
  /** Pages that whoever has sent it seems to lack. */
  readonly lacked: readonly string[];
}

export class Tombstones {
  readonly #page: (name: string) => Marks;

  constructor(page: (name: string) => Marks) {
    this.#page = page;
  }

  /** The writes of these that are gone. */
  of(actors: readonly string[]): DotContext {
    return DotContext.fromClock(VectorClock.of(actors.map((actor) => [actor, this.#mark(actor)])));
  }

  /** A state with what the marks say about its writers, and about those `besides`. */
  applyTo<K extends KindName>(kind: K, state: States[K], besides: readonly string[] = []): States[K] {
    const type = kinds[kind].crdt as unknown as CausalType<unknown>;
    const own = state as unknown as Causal<unknown>;
    const context = this.of([...new Set([...own.context.actors, ...besides])]);
    return type.merge(own, { store: type.store.empty, context }) as States[K];
  }

  /**
   * Merges as if the marks still stood in the key. Names of which nothing but gone writes is known are left out: else a key that comes and goes would gather them without end,
   * from whoever has not yet dropped it.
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
    // It may hold a write that is gone beside a later one of the same name.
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

/**
 * The sorted elements of collections: list positions, sorted-set members by score, and hash fields or set members by
 * name. The order of a large collection is cached and updated with each change, so that commands need not sort it
 * again.
 */

import type { CellChange, Cells } from '@quorate/cluster/store';
import { RESETS } from '../repair/counter-resets.ts';
import { forEachSliced, READS_PER_SLICE, type Steps } from '../work/steps.ts';
import { toFloat } from './numbers.ts';
import { SortedList } from './sorted-list.ts';
import { INCREMENT_TAGS, LARGE_CELLS, type TypeTag, typeTagOf, valueWithIncrements } from './type-tags.ts';

/** The score is 0 except in a sorted set. */
export type Scored = readonly [name: string, score: number];

/** Smaller collections are sorted on every use. */
const CACHED_SIZE_MIN = 64;
const CACHED_KEYS_MAX = 1000;

interface CachedOrder {
  readonly tag: TypeTag;
  /** The state that `list` reflects. */
  cells: Cells;
  readonly list: SortedList<Scored>;
}

/** The names of the cells that changed during a sliced build. Undefined if any cell may have changed. */
interface Build {
  changed: string[] | undefined;
}

export class OrderCache {
  readonly #cached: Map<string, CachedOrder> = new Map();
  readonly #builds: Map<string, Build> = new Map();

  has(key: string, cells: Cells): boolean {
    return this.#cached.get(key)?.cells.is(cells) === true;
  }

  /**
   * Sorts a snapshot in slices, and then catches up with the changes made meanwhile. `read` returns the current cells.
   */
  *build(key: string, read: () => Cells): Steps<void> {
    while (this.#builds.has(key)) yield;
    let cells = read();
    const tag = typeTagOf(cells);
    if (tag === undefined || this.has(key, cells)) return;
    const build: Build = { changed: [] };
    this.#builds.set(key, build);
    try {
      const list = new SortedList<Scored>([], compareScored);
      let position = 0;
      do {
        const { keys, next } = cells.page(position, READS_PER_SLICE / 2);
        // An element with increments has two cells, which can be on different pages.
        for (const name of namesOf(keys, tag)) list.add(entryOf(cells, tag, name)!);
        position = next;
        yield;
      } while (position !== 0);
      while (!read().is(cells)) {
        const [before, after, changed] = [cells, read(), build.changed];
        if (typeTagOf(after) !== tag) return;
        build.changed = [];
        cells = after;
        const names = changed ?? [...before.names, ...after.names];
        const tags = tag + (INCREMENT_TAGS[tag] ?? '');
        yield* forEachSliced(
          names,
          (name) => tags.includes(name[0]!) && update(list, tag, name.slice(1), before, after),
        );
      }
      this.#store(key, { tag, cells, list });
    } finally {
      this.#builds.delete(key);
    }
  }

  of(key: string, cells: Cells, tag: TypeTag): SortedList<Scored> {
    const cached = this.#cached.get(key);
    if (cached?.tag === tag && cached.cells.is(cells)) return cached.list;
    const list = orderOf(cells, tag);
    if (list.size >= CACHED_SIZE_MIN) this.#store(key, { tag, cells, list });
    return list;
  }

  /** Call this for every change. */
  follow(key: string, change: CellChange, after: Cells): void {
    const build = this.#builds.get(key);
    if (build?.changed !== undefined) {
      const { names } = change;
      build.changed = names === undefined || names.includes(RESETS) ? undefined : build.changed.concat(names);
    }
    const cached = this.#cached.get(key);
    if (cached === undefined) return;
    const { before, names } = change;
    const { tag, list } = cached;
    const isKnown =
      cached.cells.is(before) && names !== undefined && names.length < list.size && !names.includes(RESETS);
    if (!isKnown || typeTagOf(after) !== tag) return void this.#cached.delete(key);
    cached.cells = after;
    for (const name of namesOf(names, tag)) update(list, tag, name, before, after);
  }

  #store(key: string, order: CachedOrder): void {
    this.#cached.delete(key);
    this.#cached.set(key, order);
    if (this.#cached.size <= CACHED_KEYS_MAX) return;
    // A large order is kept, because a command that is waiting for it would otherwise build it again and again.
    for (const [oldest, { cells }] of this.#cached)
      if (cells.size <= LARGE_CELLS) return void this.#cached.delete(oldest);
  }
}

/** Applies the change of one element. Applying it twice has no further effect. */
function update(list: SortedList<Scored>, tag: TypeTag, name: string, before: Cells, after: Cells): void {
  const [previous, current] = [entryOf(before, tag, name), entryOf(after, tag, name)];
  if (previous?.[1] === current?.[1]) return;
  if (previous !== undefined) list.remove(previous);
  if (current !== undefined) list.add(current);
}

function orderOf(cells: Cells, tag: TypeTag): SortedList<Scored> {
  const entries = [...namesOf(cells.names, tag)].map((name) => entryOf(cells, tag, name)!);
  return new SortedList(entries.sort(compareScored), compareScored);
}

function namesOf(names: readonly string[], tag: TypeTag): Set<string> {
  const tags = tag + (INCREMENT_TAGS[tag] ?? '');
  return new Set(names.flatMap((name) => (tags.includes(name[0]!) ? [name.slice(1)] : [])));
}

function entryOf(cells: Cells, tag: TypeTag, name: string): Scored | undefined {
  if (tag !== 'z')
    return cells.has(tag + name) || cells.has((INCREMENT_TAGS[tag] ?? tag) + name) ? [name, 0] : undefined;
  const score = valueWithIncrements(cells, tag, name);
  return score && [name, toFloat(score)];
}

export function compareScored([a, x]: Scored, [b, y]: Scored): number {
  // Subtraction would give NaN for two infinite scores.
  return x < y ? -1 : x > y ? 1 : a < b ? -1 : a > b ? 1 : 0;
}

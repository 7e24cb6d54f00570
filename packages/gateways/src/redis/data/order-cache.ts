/**
 * The sorted elements of collections: list positions, sorted-set members by score, and hash fields or set members by
 * name. The order of a large collection is cached and updated with each change, so that commands need not sort it
 * again.
 */
import type { CellChange, Cells } from '@quorate/cluster/store';
import { RESETS } from '../repair/counter-resets.ts';
import { toFloat } from './numbers.ts';
import { SortedList } from './sorted-list.ts';
import { INCREMENT_TAGS, type TypeTag, typeTagOf, valueWithIncrements } from './type-tags.ts';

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

export class OrderCache {
  readonly #cached: Map<string, CachedOrder> = new Map();

  of(key: string, cells: Cells, tag: TypeTag): SortedList<Scored> {
    const cached = this.#cached.get(key);
    if (cached?.tag === tag && cached.cells.is(cells)) return cached.list;
    const list = orderOf(cells, tag);
    if (list.size >= CACHED_SIZE_MIN) {
      this.#cached.delete(key);
      this.#cached.set(key, { tag, cells, list });
      if (this.#cached.size > CACHED_KEYS_MAX) this.#cached.delete(this.#cached.keys().next().value!);
    }
    return list;
  }

  follow(key: string, { before, names }: CellChange, after: Cells): void {
    const cached = this.#cached.get(key);
    if (cached === undefined) return;
    const { tag, list } = cached;
    const isKnown =
      cached.cells.is(before) && names !== undefined && names.length < list.size && !names.includes(RESETS);
    if (!isKnown || typeTagOf(after) !== tag) return void this.#cached.delete(key);
    cached.cells = after;
    for (const name of namesOf(names, tag)) {
      const [old, now] = [entryOf(before, tag, name), entryOf(after, tag, name)];
      if (old?.[1] === now?.[1]) continue;
      if (old !== undefined) list.remove(old);
      if (now !== undefined) list.add(now);
    }
  }
}

function orderOf(cells: Cells, tag: TypeTag): SortedList<Scored> {
  const entries = [...namesOf(cells.names, tag)].map((name) => entryOf(cells, tag, name)!);
  return new SortedList(entries.sort(compare), compare);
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

function compare([a, x]: Scored, [b, y]: Scored): number {
  // Subtraction would give NaN for two infinite scores.
  return x < y ? -1 : x > y ? 1 : a < b ? -1 : a > b ? 1 : 0;
}

/**
 * What values are made of, in order: the places of a list, the members of a sorted set by score, the names of a hash or a set. Those of large values are kept, and follow
 * what changes, so that nothing costs the whole of it each time.
 */
import type { CellChange, Cells } from '@quorate/cluster/store';
import { TAKEN } from '../repair/counter-resets.ts';
import { numberOf } from './numbers.ts';
import { SortedList } from './sorted-list.ts';
import { ADDED, countedOf, type Letter, letterOf } from './type-tags.ts';

/** The score is 0 but in a sorted set. */
export type Scored = readonly [name: string, score: number];

/** Smaller ones are sorted anew each time. */
const KEPT_SIZE = 64;
const KEPT_MAX = 1000;

interface Kept {
  readonly letter: Letter;
  /** That it is the order of. */
  cells: Cells;
  readonly list: SortedList<Scored>;
}

export class Orders {
  readonly #kept: Map<string, Kept> = new Map();

  of(key: string, cells: Cells, letter: Letter): SortedList<Scored> {
    const kept = this.#kept.get(key);
    if (kept?.letter === letter && kept.cells.is(cells)) return kept.list;
    const list = orderOf(cells, letter);
    if (list.size >= KEPT_SIZE) {
      this.#kept.delete(key);
      this.#kept.set(key, { letter, cells, list });
      if (this.#kept.size > KEPT_MAX) this.#kept.delete(this.#kept.keys().next().value!);
    }
    return list;
  }

  follow(key: string, { before, names }: CellChange, after: Cells): void {
    const kept = this.#kept.get(key);
    if (kept === undefined) return;
    const { letter, list } = kept;
    const isKnown = kept.cells.is(before) && names !== undefined && names.length < list.size && !names.includes(TAKEN);
    if (!isKnown || letterOf(after) !== letter) return void this.#kept.delete(key);
    kept.cells = after;
    for (const name of namesOf(names, letter)) {
      const [old, now] = [entryOf(before, letter, name), entryOf(after, letter, name)];
      if (old?.[1] === now?.[1]) continue;
      if (old !== undefined) list.remove(old);
      if (now !== undefined) list.add(now);
    }
  }
}

function orderOf(cells: Cells, letter: Letter): SortedList<Scored> {
  const entries = [...namesOf(cells.names, letter)].map((name) => entryOf(cells, letter, name)!);
  return new SortedList(entries.sort(compare), compare);
}

function namesOf(names: readonly string[], letter: Letter): Set<string> {
  const letters = letter + (ADDED[letter] ?? '');
  return new Set(names.flatMap((name) => (letters.includes(name[0]!) ? [name.slice(1)] : [])));
}

function entryOf(cells: Cells, letter: Letter, name: string): Scored | undefined {
  if (letter !== 'z')
    return cells.has(letter + name) || cells.has((ADDED[letter] ?? letter) + name) ? [name, 0] : undefined;
  const score = countedOf(cells, letter, name);
  return score && [name, numberOf(score)];
}

function compare([a, x]: Scored, [b, y]: Scored): number {
  // Infinite scores have no difference.
  return x < y ? -1 : x > y ? 1 : a < b ? -1 : a > b ? 1 : 0;
}

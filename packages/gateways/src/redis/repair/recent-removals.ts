/**
 * Remembers recent deletes, to repair writes that were in flight at the time. The record is in memory only and is
 * stored only after a conflict, so a deleted key normally leaves nothing behind. Once a delete is forgotten, cells
 * merge by their default rules.
 */
import type { CellChange, CellShare, Cells } from '@quorate/cluster/store';
import { binaryFromBytes } from '@quorate/patterns/base';
import { INCREMENT_TAGS } from '../data/type-tags.ts';
import { type CounterReset, cellsWithResets, findReset, isSameRun, RESETS } from './counter-resets.ts';

/** The size of each of the two generations. */
const BYTES_MAX = 4 * 1024 * 1024;
/** The approximate overhead of a key or share. */
const ENTRY_BYTES = 200;
const INCREMENT_PREFIXES: ReadonlySet<string> = new Set(Object.values(INCREMENT_TAGS));

interface Removal {
  /** Whether the whole key was deleted, rather than expired. */
  wasDeleted: boolean;
  /** The removed shares by cell name, one per writer. */
  shares: Map<string, readonly CounterReset[]> | undefined;
}

export class RecentRemovals {
  #current: Map<string, Removal> = new Map();
  #previous: Map<string, Removal> = new Map();
  #bytes = 0;

  noteDeleted(key: string): void {
    this.#currentEntry(key).wasDeleted = true;
  }

  wasDeleted(key: string): boolean {
    return this.#current.get(key)?.wasDeleted === true || this.#previous.get(key)?.wasDeleted === true;
  }

  /** Records the shares that a change has removed. Returns whether the `RESETS` cell must be updated. */
  follow(key: string, { before, names }: CellChange, after: Cells): boolean {
    if (before.size > 0) for (const name of names ?? before.names) this.#recordShares(key, name, before, after);
    if (!this.hasShares(key)) return false;
    const candidates = names === undefined || names.includes(RESETS) ? this.#namesOf(key) : names;
    return candidates.some((name) =>
      after.shares(name).some((share) => this.#unrecordedReset(key, name, share, after)),
    );
  }

  /** Whether increments of this key were removed recently. */
  hasShares(key: string): boolean {
    return this.#current.get(key)?.shares !== undefined || this.#previous.get(key)?.shares !== undefined;
  }

  /** Whether this key was a counter that was removed recently. */
  wasCount(key: string): boolean {
    return this.#entriesOf(key).some(({ shares }) => shares?.has(INCREMENT_TAGS.s!));
  }

  /** Returns the new content of the `RESETS` cell, or undefined if the cell is up to date. */
  findReset(key: string, cells: Cells): CounterReset[] | undefined {
    const names = new Set([...cellsWithResets(cells), ...this.#namesOf(key)]);
    let hasNewResets = false;
    const all = [...names].flatMap((name) =>
      cells.shares(name).flatMap((share) => {
        const unrecordedReset = this.#unrecordedReset(key, name, share, cells);
        hasNewResets ||= unrecordedReset !== undefined;
        return unrecordedReset ?? findReset(cells, name, share) ?? [];
      }),
    );
    return hasNewResets ? all : undefined;
  }

  #unrecordedReset(key: string, name: string, share: CellShare, cells: Cells): CounterReset | undefined {
    const seen = this.#entriesOf(key).flatMap(({ shares }) => shares?.get(name) ?? []);
    const reset = seen.find((each) => isSameRun(each, share));
    return reset && reset.count > (findReset(cells, name, share)?.count ?? 0) ? reset : undefined;
  }

  #recordShares(key: string, name: string, before: Cells, after: Cells): void {
    if (!INCREMENT_PREFIXES.has(name[0]!)) return;
    const left = after.shares(name);
    for (const { bytes, ...share } of before.shares(name)) {
      if (left.some(({ actor }) => actor === share.actor)) continue;
      const removal = this.#currentEntry(key);
      removal.shares ??= new Map();
      const others = removal.shares.get(name)?.filter(({ actor }) => actor !== share.actor) ?? [];
      removal.shares.set(name, [...others, { ...share, name, total: binaryFromBytes(bytes) }]);
      this.#bytes += name.length + ENTRY_BYTES;
    }
  }

  #namesOf(key: string): string[] {
    return this.#entriesOf(key).flatMap(({ shares }) => [...(shares?.keys() ?? [])]);
  }

  /** Returns the newer entry first. One delete can span both generations. */
  #entriesOf(key: string): Removal[] {
    return [this.#current.get(key), this.#previous.get(key)].filter((removal) => removal !== undefined);
  }

  /**
   * A key gets a new entry in each generation. Otherwise the entry of a frequently reused key would grow without bound.
   */
  #currentEntry(key: string): Removal {
    if (this.#bytes > BYTES_MAX) [this.#previous, this.#current, this.#bytes] = [this.#current, new Map(), 0];
    const known = this.#current.get(key);
    if (known !== undefined) return known;
    const removal: Removal = { wasDeleted: false, shares: undefined };
    this.#current.set(key, removal);
    this.#bytes += key.length + ENTRY_BYTES;
    return removal;
  }
}

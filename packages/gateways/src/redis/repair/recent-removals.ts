/**
 * What this node has lately seen go, for the changes that were under way then. It is in memory alone, and becomes data only where it is needed: so a key that is deleted leaves
 * nothing. What is forgotten merges as cells do by themselves.
 */
import type { CellChange, CellShare, Cells } from '@quorate/cluster/store';
import { binaryFromBytes } from '@quorate/patterns/base';
import { INCREMENT_TAGS } from '../data/type-tags.ts';
import { type CounterReset, cellsWithResets, findReset, isSameRun, RESETS } from './counter-resets.ts';

/** Of each of two generations. */
const BYTES_MAX = 4 * 1024 * 1024;
/** What a key or a share takes besides its name. */
const ENTRY_BYTES = 200;
const INCREMENT_PREFIXES: ReadonlySet<string> = new Set(Object.values(INCREMENT_TAGS));

interface Removal {
  /** All of the key has gone, and not by its expiry. */
  wasDeleted: boolean;
  /** By the name of their cell; one for each actor. */
  shares: Map<string, readonly CounterReset[]> | undefined;
}

export class RecentRemovals {
  #young: Map<string, Removal> = new Map();
  #old: Map<string, Removal> = new Map();
  #bytes = 0;

  noteDeleted(key: string): void {
    this.#currentEntry(key).wasDeleted = true;
  }

  wasDeleted(key: string): boolean {
    return this.#of(key).some(({ wasDeleted }) => wasDeleted);
  }

  /** Notes the shares that a change has removed. Whether the cell `RESETS` has to be written, or is left over. */
  follow(key: string, { before, names }: CellChange, after: Cells): boolean {
    if (before.size > 0) for (const name of names ?? before.names) this.#note(key, name, before, after);
    if (!this.hasShares(key)) return false;
    const candidates = names === undefined || names.includes(RESETS) ? this.#namesOf(key) : names;
    return candidates.some((name) =>
      after.shares(name).some((share) => this.#unrecordedReset(key, name, share, after)),
    );
  }

  /** Whether it has seen increments of this key go. */
  hasShares(key: string): boolean {
    return this.#young.get(key)?.shares !== undefined || this.#old.get(key)?.shares !== undefined;
  }

  /** Whether it has seen a count go that was all of this key. */
  wasCount(key: string): boolean {
    return this.#of(key).some(({ shares }) => shares?.has(INCREMENT_TAGS.s!));
  }

  /** What the cell `RESETS` is to say; undefined when it says all that this node knows. */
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
    const seen = this.#of(key).flatMap(({ shares }) => shares?.get(name) ?? []);
    const reset = seen.find((each) => isSameRun(each, share));
    return reset && reset.count > (findReset(cells, name, share)?.count ?? 0) ? reset : undefined;
  }

  #note(key: string, name: string, before: Cells, after: Cells): void {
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
    return this.#of(key).flatMap(({ shares }) => [...(shares?.keys() ?? [])]);
  }

  /** The later first. Generations may have changed in the middle of one deletion. */
  #of(key: string): Removal[] {
    return [this.#young.get(key), this.#old.get(key)].filter((removal) => removal !== undefined);
  }

  /** A key that is used again and again begins anew in each generation: else what is known of it would grow without end. */
  #currentEntry(key: string): Removal {
    if (this.#bytes > BYTES_MAX) [this.#old, this.#young, this.#bytes] = [this.#young, new Map(), 0];
    const known = this.#young.get(key);
    if (known !== undefined) return known;
    const removal: Removal = { wasDeleted: false, shares: undefined };
    this.#young.set(key, removal);
    this.#bytes += key.length + ENTRY_BYTES;
    return removal;
  }
}

/**
 * What this node has lately seen go, for the changes that were under way then. It is in memory alone, and becomes data only where it is needed: so a key that is deleted leaves
 * nothing. What is forgotten merges as cells do by themselves.
 */
import type { CellChange, CellShare, Cells } from '@quorate/cluster/store';
import { binaryFromBytes } from '@quorate/patterns/base';
import { ADDED } from '../data/type-tags.ts';
import { isSameRun, namesTaken, TAKEN, type Taken, takenOf } from './counter-resets.ts';

/** Of each of two generations. */
const BYTES_MAX = 4 * 1024 * 1024;
/** What a key or a share takes besides its name. */
const ENTRY_BYTES = 200;
const SUMS: ReadonlySet<string> = new Set(Object.values(ADDED));

interface Removal {
  /** All of the key has gone, and not by its expiry. */
  wasDeleted: boolean;
  /** By the name of their cell; one for each actor. */
  shares: Map<string, readonly Taken[]> | undefined;
}

export class Removals {
  #young: Map<string, Removal> = new Map();
  #old: Map<string, Removal> = new Map();
  #bytes = 0;

  noteDeleted(key: string): void {
    this.#renewed(key).wasDeleted = true;
  }

  wasDeleted(key: string): boolean {
    return this.#of(key).some(({ wasDeleted }) => wasDeleted);
  }

  /** Notes the shares that a change has removed. Whether the cell `TAKEN` has to be written, or is left over. */
  follow(key: string, { before, names }: CellChange, after: Cells): boolean {
    if (before.size > 0) for (const name of names ?? before.names) this.#note(key, name, before, after);
    if (!this.hasShares(key)) return false;
    const asked = names === undefined || names.includes(TAKEN) ? this.#namesOf(key) : names;
    return asked.some((name) => after.shares(name).some((share) => this.#unsaid(key, name, share, after)));
  }

  /** Whether it has seen increments of this key go. */
  hasShares(key: string): boolean {
    return this.#young.get(key)?.shares !== undefined || this.#old.get(key)?.shares !== undefined;
  }

  /** Whether it has seen a count go that was all of this key. */
  wasCount(key: string): boolean {
    return this.#of(key).some(({ shares }) => shares?.has(ADDED.s!));
  }

  /** What the cell `TAKEN` is to say; undefined when it says all that this node knows. */
  takenOf(key: string, cells: Cells): Taken[] | undefined {
    const names = new Set([...namesTaken(cells), ...this.#namesOf(key)]);
    let isNews = false;
    const all = [...names].flatMap((name) =>
      cells.shares(name).flatMap((share) => {
        const unsaid = this.#unsaid(key, name, share, cells);
        isNews ||= unsaid !== undefined;
        return unsaid ?? takenOf(cells, name, share) ?? [];
      }),
    );
    return isNews ? all : undefined;
  }

  #unsaid(key: string, name: string, share: CellShare, cells: Cells): Taken | undefined {
    const seen = this.#of(key).flatMap(({ shares }) => shares?.get(name) ?? []);
    const taken = seen.find((each) => isSameRun(each, share));
    return taken && taken.count > (takenOf(cells, name, share)?.count ?? 0) ? taken : undefined;
  }

  #note(key: string, name: string, before: Cells, after: Cells): void {
    if (!SUMS.has(name[0]!)) return;
    const left = after.shares(name);
    for (const { bytes, ...share } of before.shares(name)) {
      if (left.some(({ actor }) => actor === share.actor)) continue;
      const removal = this.#renewed(key);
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
  #renewed(key: string): Removal {
    if (this.#bytes > BYTES_MAX) [this.#old, this.#young, this.#bytes] = [this.#young, new Map(), 0];
    const known = this.#young.get(key);
    if (known !== undefined) return known;
    const removal: Removal = { wasDeleted: false, shares: undefined };
    this.#young.set(key, removal);
    this.#bytes += key.length + ENTRY_BYTES;
    return removal;
  }
}

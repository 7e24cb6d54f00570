/** A minimal model of the etcd v3 key space that keeps every version of every key. */

export interface Version {
  readonly key: string;
  /** The value. A large value is represented by a short name such as `v12*8192` (see `large-values.ts`). */
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: number;
}

export interface Change {
  readonly revision: number;
  readonly key: string;
  /** The new version, or undefined if the key was deleted. */
  readonly now: Version | undefined;
  readonly before: Version | undefined;
}

export class KeyHistory {
  /** The latest revision. An empty store is at revision 1. */
  revision = 1;
  /** All changes, oldest first. */
  readonly changes: Change[] = [];
  readonly #versions = new Map<string, Change[]>();

  get keys(): readonly string[] {
    return [...this.#versions.keys()].sort();
  }

  at(key: string, revision: number = Number.POSITIVE_INFINITY): Version | undefined {
    const versions = this.#versions.get(key) ?? [];
    for (let i = versions.length - 1; i >= 0; i--) if (versions[i]!.revision <= revision) return versions[i]!.now;
    return undefined;
  }

  /**
   * Returns the keys in [`from`, `to`) at `revision`. An undefined `to` selects one key, and `\0` means no upper bound.
   */
  range(from: string, to: string | undefined, revision: number = Number.POSITIVE_INFINITY): Version[] {
    const keys = this.keys.filter((key) => isWithin(key, from, to));
    return keys.map((key) => this.at(key, revision)).filter((version) => version !== undefined);
  }

  /** Writes at revision `this.revision + 1`. The caller increments `revision` when the whole command is done. */
  put(key: string, value: string, lease: number): Version {
    const before = this.at(key);
    const revision = this.revision + 1;
    const created = before?.createRevision ?? revision;
    const version = (before?.version ?? 0) + 1;
    const now = { key, value, createRevision: created, modRevision: revision, version, lease };
    this.#add({ revision, key, now, before });
    return now;
  }

  remove(key: string): void {
    const before = this.at(key);
    if (before !== undefined) this.#add({ revision: this.revision + 1, key, now: undefined, before });
  }

  /** Returns the changes to keys in [`low`, `high`) with revisions in [`from`, `to`], in order. */
  changesBetween(from: number, to: number, low: string, high: string | undefined): Change[] {
    const found: Change[] = [];
    for (let i = this.#firstAt(from); i < this.changes.length; i++) {
      const change = this.changes[i]!;
      if (change.revision > to) break;
      if (isWithin(change.key, low, high)) found.push(change);
    }
    return found;
  }

  #firstAt(revision: number): number {
    let [low, high] = [0, this.changes.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.changes[middle]!.revision < revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #add(change: Change): void {
    this.changes.push(change);
    this.#versions.getOrInsertComputed(change.key, () => []).push(change);
  }
}

export function isWithin(key: string, from: string, to: string | undefined): boolean {
  if (to === undefined || to === '') return key === from;
  return key >= from && (to === '\0' || key < to);
}

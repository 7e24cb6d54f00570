import { contains, type Span } from '../reads/spans.ts';
import type { KvStoredEntry } from '../store.ts';

interface Version {
  readonly commit: number;
  /** Undefined for a deletion. */
  readonly entry: KvStoredEntry | undefined;
  older: Version | undefined;
}

/** An ordered map from binary strings to their versions, which are numbered by commit. */
export class VersionTable {
  readonly #newest = new Map<string, Version>();
  /** The keys of `#newest` in order. */
  readonly #keys: string[] = [];
  /** The versions that hide an older one, in the order of their commits. */
  readonly #overwrites = new Map<Version, string>();

  get(key: string, commit: number): KvStoredEntry | undefined {
    let version = this.#newest.get(key);
    while (version !== undefined && version.commit > commit) version = version.older;
    return version?.entry;
  }

  put(key: string, commit: number, entry: KvStoredEntry | undefined): void {
    const older = this.#newest.get(key);
    if (entry === undefined && older?.entry === undefined) return;
    const version = { commit, entry, older };
    this.#newest.set(key, version);
    if (older === undefined) this.#keys.splice(this.#lowerBound(key), 0, key);
    else this.#overwrites.set(version, key);
  }

  /** Yields the entries of a span as of a commit. The table must not change meanwhile. */
  *scan(span: Span, commit: number, reverse: boolean): Generator<KvStoredEntry, void> {
    for (const key of this.#keysIn(span, reverse)) {
      const entry = this.get(key, commit);
      if (entry !== undefined) yield entry;
    }
  }

  hasChangedSince(span: Span, commit: number): boolean {
    for (const key of this.#keysIn(span, false)) if (this.#newest.get(key)!.commit > commit) return true;
    return false;
  }

  /** Drops the versions that no read at `horizon` or later can see. */
  prune(horizon: number): void {
    for (const [version, key] of this.#overwrites) {
      if (version.commit > horizon) return;
      this.#overwrites.delete(version);
      version.older = undefined;
      if (version.entry !== undefined || this.#newest.get(key) !== version) continue;
      this.#newest.delete(key);
      this.#keys.splice(this.#lowerBound(key), 1);
    }
  }

  *#keysIn(span: Span, reverse: boolean): Generator<string, void> {
    const keys = this.#keys;
    const [first, step] = reverse ? [this.#lowerBound(span.end) - 1, -1] : [this.#lowerBound(span.start), 1];
    for (let at = first; at >= 0 && at < keys.length && contains(span, keys[at]!); at += step) yield keys[at]!;
  }

  #lowerBound(key: string): number {
    let [low, high] = [0, this.#keys.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#keys[middle]! < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

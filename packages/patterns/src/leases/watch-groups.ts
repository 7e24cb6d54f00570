import { RangeIndex } from './range-index.ts';
import { removeAt, type Watcher, type WatchGroup, type WatchRange } from './watcher.ts';

/** Groups watchers that watch the same key or the same range. */
export class WatchGroups<E> {
  readonly #keys = new Map<string, WatchGroup<E>>();
  readonly #rangesByName = new Map<string, WatchGroup<E>>();
  readonly #ranges = new RangeIndex<WatchGroup<E>>();

  get isEmpty(): boolean {
    return this.#keys.size === 0 && this.#rangesByName.size === 0;
  }

  *all(): Generator<WatchGroup<E>, void> {
    yield* this.#keys.values();
    yield* this.#rangesByName.values();
  }

  /** Calls `visit` for every group whose key or range contains `key`. */
  find(key: string, visit: (group: WatchGroup<E>) => void): void {
    const group = this.#keys.get(key);
    if (group !== undefined) visit(group);
    if (this.#ranges.size > 0) this.#ranges.find(key, visit);
  }

  join(watcher: Watcher<E>): void {
    const group = this.#groupOf(watcher.range);
    watcher.group = group;
    watcher.place = group.watchers.length;
    group.watchers.push(watcher);
  }

  leave(watcher: Watcher<E>): void {
    const group = watcher.group!;
    removeAt(group.watchers, watcher.place);
    watcher.group = undefined;
    if (group.watchers.length > 0) return;
    if (group.single) this.#keys.delete(group.low);
    else {
      this.#rangesByName.delete(rangeName(group));
      this.#ranges.remove(group);
    }
  }

  #groupOf(range: WatchRange): WatchGroup<E> {
    const groups = range.single ? this.#keys : this.#rangesByName;
    const name = range.single ? range.low : rangeName(range);
    let group = groups.get(name);
    if (group === undefined) {
      group = { low: range.low, high: range.high, single: range.single, watchers: [], batch: [] };
      groups.set(name, group);
      if (!range.single) this.#ranges.add(group);
    }
    return group;
  }
}

/** Returns a unique name for a range. The length prefix keeps it unambiguous whatever characters the keys contain. */
function rangeName({ low, high }: WatchRange): string {
  return high === undefined ? `${low.length}:${low}` : `${low.length}:${low}-${high}`;
}

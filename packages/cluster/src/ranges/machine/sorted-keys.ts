const PAGE_KEYS_MAX = 512;

/** A sorted set of strings, as a list of sorted pages. An insertion moves at most one page and the list. */
export class SortedKeys {
  /** Invariant: no page is empty. */
  readonly #pages: string[][] = [];

  /** The key must be absent. */
  add(key: string): void {
    const at = Math.min(this.#pageOf(key), this.#pages.length - 1);
    const page = this.#pages[at];
    if (page === undefined) return void this.#pages.push([key]);
    page.splice(lowerBound(page, key), 0, key);
    if (page.length > PAGE_KEYS_MAX) this.#pages.splice(at + 1, 0, page.splice(PAGE_KEYS_MAX / 2));
  }

  /** The key must be present. */
  delete(key: string): void {
    const at = this.#pageOf(key);
    const page = this.#pages[at]!;
    page.splice(lowerBound(page, key), 1);
    if (page.length === 0) this.#pages.splice(at, 1);
  }

  /** Yields the keys from `start` up to `end`, exclusive. The set must not change meanwhile. */
  *between(start: string, end: string, reverse: boolean): Generator<string, void> {
    const pages = this.#pages;
    if (reverse) {
      const last = Math.min(this.#pageOf(end), pages.length - 1);
      for (let at = last; at >= 0; at--) {
        const page = pages[at]!;
        for (let i = (at === last ? lowerBound(page, end) : page.length) - 1; i >= 0; i--) {
          if (page[i]! < start) return;
          yield page[i]!;
        }
      }
      return;
    }
    const first = this.#pageOf(start);
    for (let at = first; at < pages.length; at++) {
      const page = pages[at]!;
      for (let i = at === first ? lowerBound(page, start) : 0; i < page.length; i++) {
        if (page[i]! >= end) return;
        yield page[i]!;
      }
    }
  }

  /** The first page whose last key is not below `key`, or the number of pages. */
  #pageOf(key: string): number {
    let low = 0;
    let high = this.#pages.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const page = this.#pages[middle]!;
      if (page[page.length - 1]! < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function lowerBound(page: readonly string[], key: string): number {
  let low = 0;
  let high = page.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (page[middle]! < key) low = middle + 1;
    else high = middle;
  }
  return low;
}

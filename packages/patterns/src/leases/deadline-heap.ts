/**
 * An item of a `DeadlineHeap`, a binary min-heap ordered by deadline. Removal is lazy: a removed item is marked `gone`
 * and skipped, and the heap is rebuilt when most items are. The heap copies each deadline, so that a removed item can
 * be changed and added again.
 */
import { assert } from '../base/index.ts';

export interface Due {
  /** The deadline. It is read once, when the item is added. */
  dueAt: number;
  gone: boolean;
}

const SWEEP_MIN = 64;

/** A min-heap of items ordered by deadline, with lazy removal. */
export class DeadlineHeap<T extends Due> {
  #items: T[] = [];
  /** The deadline of each item, parallel to `#items`. */
  #times: number[] = [];
  #gone = 0;

  /** The number of items, including removed ones that have not been swept yet. */
  get size(): number {
    return this.#items.length;
  }

  /** The earliest item. O(1) amortised. */
  get earliest(): T | undefined {
    while (this.#items.length > 0 && this.#items[0]!.gone) {
      this.#gone -= 1;
      this.#pop();
    }
    return this.#items[0];
  }

  /** Adds an item. O(log n), or O(n) if it was removed before. */
  add(item: T): void {
    assert(!Number.isNaN(item.dueAt), 'dueAt must be a number');
    if (item.gone) {
      // The heap may still hold the item's old entry, which clearing `gone` would revive.
      this.#sweep();
      item.gone = false;
    }
    this.#items.push(item);
    this.#times.push(item.dueAt);
    this.#rise(this.#items.length - 1);
  }

  /** Removes and returns the earliest item. O(log n). */
  take(): T | undefined {
    const { earliest } = this;
    if (earliest !== undefined) this.#pop();
    return earliest;
  }

  /** Removes an item, which must be in the heap. Amortised O(1). */
  remove(item: T): void {
    if (item.gone) return;
    item.gone = true;
    this.#gone += 1;
    if (this.#gone >= SWEEP_MIN && this.#gone * 2 >= this.#items.length) this.#sweep();
  }

  clear(): void {
    this.#items = [];
    this.#times = [];
    this.#gone = 0;
  }

  #sweep(): void {
    const items = this.#items;
    this.#times = this.#times.filter((_, at) => !items[at]!.gone);
    this.#items = items.filter((kept) => !kept.gone);
    this.#gone = 0;
    for (let i = (this.#items.length >>> 1) - 1; i >= 0; i--) this.#sink(i);
  }

  #pop(): void {
    const last = this.#items.pop()!;
    const time = this.#times.pop()!;
    if (this.#items.length === 0) return;
    this.#items[0] = last;
    this.#times[0] = time;
    this.#sink(0);
  }

  #rise(from: number): void {
    const items = this.#items;
    const times = this.#times;
    const item = items[from]!;
    const time = times[from]!;
    let at = from;
    while (at > 0) {
      const parent = (at - 1) >>> 1;
      if (times[parent]! <= time) break;
      items[at] = items[parent]!;
      times[at] = times[parent]!;
      at = parent;
    }
    items[at] = item;
    times[at] = time;
  }

  #sink(from: number): void {
    const items = this.#items;
    const times = this.#times;
    const item = items[from]!;
    const time = times[from]!;
    let at = from;
    for (;;) {
      let child = at * 2 + 1;
      if (child >= items.length) break;
      if (child + 1 < items.length && times[child + 1]! < times[child]!) child += 1;
      if (times[child]! >= time) break;
      items[at] = items[child]!;
      times[at] = times[child]!;
      at = child;
    }
    items[at] = item;
    times[at] = time;
  }
}

/**
 * The log of changes since some revision. It lets a disconnected watcher resume (Joshi, "Patterns of Distributed
 * Systems", State Watch), and gives the order in which old versions are garbage-collected.
 *
 * Revisions never decrease, and several items may share one. An item's index (`place`) does not change when older items
 * are dropped. Appending and access by index are O(1), and search by revision is O(log n). Each item takes 16 bytes.
 *
 * Invariant: the readable indexes are those in [`first`, `end`).
 */
import { assert } from '../base/index.ts';

const CHUNK_BITS = 10;
const CHUNK = 1 << CHUNK_BITS;
const WITHIN = CHUNK - 1;

interface Chunk<T> {
  readonly items: (T | undefined)[];
  /** The running total of weights, up to and including each item. */
  readonly sums: Float64Array;
}

/** An append-only log of changes, searchable by revision, whose oldest items can be dropped. */
export class RevisionLog<T extends { readonly revision: number }> {
  #chunks: Chunk<T>[] = [];
  /** The index of the first item of `#chunks[0]`. A multiple of `CHUNK`. */
  #origin = 0;
  #first = 0;
  #end = 0;
  #sum = 0;
  #droppedSum = 0;

  /** The index of the oldest retained item. */
  get first(): number {
    return this.#first;
  }

  /** The index after the newest item. */
  get end(): number {
    return this.#end;
  }

  get size(): number {
    return this.#end - this.#first;
  }

  /** Appends an item. `weight` is any quantity to sum over ranges, such as the bytes that a compaction would free. */
  append(item: T, weight: number = 0): void {
    const within = this.#end & WITHIN;
    if (within === 0 || this.#chunks.length === 0) {
      this.#chunks.push({ items: [], sums: new Float64Array(CHUNK) });
    }
    const chunk = this.#chunks[this.#chunks.length - 1]!;
    this.#sum += weight;
    chunk.items[within] = item;
    chunk.sums[within] = this.#sum;
    this.#end += 1;
  }

  at(place: number): T {
    const offset = place - this.#origin;
    const item = this.#chunks[offset >>> CHUNK_BITS]?.items[offset & WITHIN];
    assert(item !== undefined && place >= this.#first, 'an index must lie between first and end');
    return item;
  }

  /** Returns the index of the first item whose revision is at least `revision`, or `end` if there is none. */
  seek(revision: number): number {
    let low = this.#first;
    let high = this.#end;
    while (low < high) {
      const middle = low + ((high - low) >>> 1);
      if (this.at(middle).revision < revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Returns the total weight of the items before `place`, including dropped ones. */
  weightBefore(place: number): number {
    if (place <= this.#first) return this.#droppedSum;
    const offset = place - 1 - this.#origin;
    return this.#chunks[offset >>> CHUNK_BITS]!.sums[offset & WITHIN]!;
  }

  /** Drops the items before `place`. */
  dropBefore(place: number): void {
    assert(place <= this.#end, 'cannot drop items beyond the end of the log');
    if (place <= this.#first) return;
    this.#droppedSum = this.weightBefore(place);
    const from = this.#first;
    this.#first = place;
    const whole = (place - this.#origin) >>> CHUNK_BITS;
    if (whole > 0) {
      this.#chunks = this.#chunks.slice(whole);
      this.#origin += whole * CHUNK;
    }
    const chunk = this.#chunks[0];
    for (let at = Math.max(from, this.#origin); at < place; at++) chunk!.items[at - this.#origin] = undefined;
  }
}

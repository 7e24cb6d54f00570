/**
 * An earliest-deadline-first (EDF) scheduler for weighted picks, as in Envoy's weighted balancers (Zhang, "Virtual
 * Clock", SIGCOMM 1990). A picked item is due again after 1 / weight of virtual time. Weights may change between picks;
 * fixed weights give evenly spread picks. Pure; O(log n) per pick, with no allocation.
 */
import { assert } from '../../base/index.ts';

export class EarliestDeadline {
  readonly #heap: Int32Array;
  readonly #places: Int32Array;
  readonly #due: Float64Array;
  /** Insertion order, which breaks ties between equal deadlines. */
  readonly #order: Float64Array;
  #size = 0;
  #puts = 0;
  #now = 0;

  /** Items are integers in [0, itemsMax). Uses 24 bytes per item. */
  constructor(itemsMax: number) {
    this.#heap = new Int32Array(itemsMax);
    this.#places = new Int32Array(itemsMax).fill(-1);
    this.#due = new Float64Array(itemsMax);
    this.#order = new Float64Array(itemsMax);
  }

  get size(): number {
    return this.#size;
  }

  has(item: number): boolean {
    return this.#places[item]! >= 0;
  }

  /** Returns the item's deadline in virtual time, or its last deadline if it was removed. */
  dueOf(item: number): number {
    return this.#due[item]!;
  }

  /**
   * Schedules the item 1 / weight from now, or at its previous deadline `wasDue` if that is sooner, but never in the
   * past.
   */
  add(item: number, weight: number, wasDue: number = Number.POSITIVE_INFINITY): void {
    assert(!this.has(item), 'the item is already scheduled');
    const order = this.#order[item]!;
    this.#put(item, weight, this.#size);
    this.#due[item] = Math.min(this.#due[item]!, Math.max(wasDue, this.#now));
    // A returning item keeps its tie-break order. Otherwise an item that is often removed could starve.
    if (wasDue !== Number.POSITIVE_INFINITY) this.#order[item] = order;
    this.#size += 1;
    this.#rise(this.#places[item]!);
  }

  remove(item: number): void {
    const place = this.#places[item]!;
    assert(place >= 0, 'cannot remove an item that is not scheduled');
    this.#places[item] = -1;
    this.#size -= 1;
    if (place === this.#size) return;
    this.#seat(this.#heap[this.#size]!, place);
    this.#sink(place);
    this.#rise(place);
  }

  /** The item to pick next, or −1 if none is scheduled. */
  get next(): number {
    return this.#size === 0 ? -1 : this.#heap[0]!;
  }

  /** Records a pick of `next` and reschedules it with this weight. */
  turn(weight: number): void {
    const item = this.next;
    assert(item >= 0, 'no item is scheduled');
    this.#now = this.#due[item]!;
    this.#put(item, weight, 0);
    this.#sink(0);
  }

  #put(item: number, weight: number, place: number): void {
    assert(weight > 0, `a weight must be > 0, not ${weight}`);
    this.#due[item] = this.#now + 1 / weight;
    this.#order[item] = this.#puts++;
    this.#seat(item, place);
  }

  #seat(item: number, place: number): void {
    this.#heap[place] = item;
    this.#places[item] = place;
  }

  #isBefore(a: number, b: number): boolean {
    const apart = this.#due[a]! - this.#due[b]!;
    return apart < 0 || (apart === 0 && this.#order[a]! < this.#order[b]!);
  }

  #rise(from: number): void {
    const item = this.#heap[from]!;
    let at = from;
    while (at > 0) {
      const parent = (at - 1) >>> 1;
      if (!this.#isBefore(item, this.#heap[parent]!)) break;
      this.#seat(this.#heap[parent]!, at);
      at = parent;
    }
    this.#seat(item, at);
  }

  #sink(from: number): void {
    const item = this.#heap[from]!;
    let at = from;
    for (let child = at * 2 + 1; child < this.#size; child = at * 2 + 1) {
      if (child + 1 < this.#size && this.#isBefore(this.#heap[child + 1]!, this.#heap[child]!)) child += 1;
      if (!this.#isBefore(this.#heap[child]!, item)) break;
      this.#seat(this.#heap[child]!, at);
      at = child;
    }
    this.#seat(item, at);
  }
}

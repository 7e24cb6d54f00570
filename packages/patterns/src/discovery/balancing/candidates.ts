/**
 * A dense set of the slots that can currently be picked, indexable for random selection. Add, remove and lookup are
 * O(1). Removal moves the last element into the gap, so the order is arbitrary.
 */
import { assert } from '../../base/index.ts';

const ABSENT = -1;

export class Candidates {
  readonly #slots: Int32Array;
  readonly #places: Int32Array;
  #size = 0;
  #version = 0;
  #slotsEnd = 0;

  /** Slots are integers in [0, slotsMax). Uses 8 bytes per slot. */
  constructor(slotsMax: number) {
    this.#slots = new Int32Array(slotsMax);
    this.#places = new Int32Array(slotsMax).fill(ABSENT);
  }

  get size(): number {
    return this.#size;
  }

  /** Increases on every change, including a weight change. Use it to invalidate derived data. */
  get version(): number {
    return this.#version;
  }

  /** One more than the highest slot that has ever been a candidate. */
  get slotsEnd(): number {
    return this.#slotsEnd;
  }

  /** Returns the slot at an index in [0, size). */
  at(place: number): number {
    return this.#slots[place]!;
  }

  /** Returns the slot's index, or -1 if it is not a candidate. */
  placeOf(slot: number): number {
    return this.#places[slot]!;
  }

  has(slot: number): boolean {
    return this.#places[slot]! !== ABSENT;
  }

  /** Adds a slot. Only the owning `Endpoints` may call `add` and `remove`. */
  add(slot: number): void {
    assert(!this.has(slot), 'the slot is already a candidate');
    this.#places[slot] = this.#size;
    this.#slots[this.#size] = slot;
    this.#size += 1;
    this.#version += 1;
    if (slot >= this.#slotsEnd) this.#slotsEnd = slot + 1;
  }

  remove(slot: number): void {
    const place = this.#places[slot]!;
    assert(place !== ABSENT, 'only a candidate can be removed');
    this.#size -= 1;
    const last = this.#slots[this.#size]!;
    this.#slots[place] = last;
    this.#places[last] = place;
    this.#places[slot] = ABSENT;
    this.#version += 1;
  }
}

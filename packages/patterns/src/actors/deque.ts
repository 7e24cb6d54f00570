import { assert } from '../base/index.ts';

const SLOTS_MIN = 8;
/** Most queues of an actor are never used, so a buffer is allocated only by the first push. */
const NO_SLOTS: never[] = [];

/**
 * An unbounded double-ended queue in a ring buffer. The buffer doubles when full and shrinks when emptied. All
 * operations are amortised O(1).
 */
export class Deque<T> {
  #slots: (T | undefined)[] = NO_SLOTS;
  #first = 0;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get first(): T | undefined {
    return this.#size === 0 ? undefined : this.#slots[this.#first];
  }

  push(item: T): void {
    if (this.#size === this.#slots.length) this.#grow();
    this.#slots[(this.#first + this.#size) & (this.#slots.length - 1)] = item;
    this.#size += 1;
  }

  pushFront(item: T): void {
    if (this.#size === this.#slots.length) this.#grow();
    this.#first = (this.#first - 1) & (this.#slots.length - 1);
    this.#slots[this.#first] = item;
    this.#size += 1;
  }

  /** The deque must not be empty. */
  shift(): T {
    assert(this.#size > 0, 'the deque is empty');
    const item = this.#slots[this.#first] as T;
    this.#slots[this.#first] = undefined;
    this.#first = (this.#first + 1) & (this.#slots.length - 1);
    this.#size -= 1;
    if (this.#size === 0 && this.#slots.length > SLOTS_MIN) this.#reset();
    return item;
  }

  /** The deque must not be empty. */
  pop(): T {
    assert(this.#size > 0, 'the deque is empty');
    this.#size -= 1;
    const at = (this.#first + this.#size) & (this.#slots.length - 1);
    const item = this.#slots[at] as T;
    this.#slots[at] = undefined;
    if (this.#size === 0 && this.#slots.length > SLOTS_MIN) this.#reset();
    return item;
  }

  #grow(): void {
    const { length } = this.#slots;
    const slots = new Array<T | undefined>(Math.max(SLOTS_MIN, length * 2));
    for (let i = 0; i < length; i++) slots[i] = this.#slots[(this.#first + i) & (length - 1)];
    this.#slots = slots;
    this.#first = 0;
  }

  #reset(): void {
    this.#slots = new Array<T | undefined>(SLOTS_MIN);
    this.#first = 0;
  }
}

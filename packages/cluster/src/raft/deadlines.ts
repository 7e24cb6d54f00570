import type { Instant } from '@quorate/patterns/base';

interface Timed {
  readonly deadline: Instant | undefined;
}

/**
 * A binary heap that finds the member with the earliest deadline.
 *
 * Deadlines move with every message, nearly always later. The heap therefore keeps the deadline that a member had when
 * it was inserted, and reads the current one only when that is reached. Postponing is free; other updates are O(log n).
 */
export class Deadlines<T extends Timed> {
  readonly #heap: { readonly at: Instant; readonly member: T }[] = [];
  /** The earliest deadline that each member has in the heap. Its other heap entries are stale. */
  readonly #filed: Map<T, Instant> = new Map();

  /** A lower bound of the earliest deadline. */
  get next(): Instant | undefined {
    return this.#heap[0]?.at;
  }

  /** Call this whenever the member's deadline may have become earlier. */
  update(member: T): void {
    const deadline = member.deadline;
    if (deadline === undefined) return;
    const filed = this.#filed.get(member);
    if (filed !== undefined && filed <= deadline) return;
    this.#filed.set(member, deadline);
    this.#push({ at: deadline, member });
  }

  /** Removes the members that are due and appends them to `out`. Pass each to `update` again afterwards. */
  due(now: Instant, out: T[]): void {
    while (this.#heap.length > 0 && this.#heap[0]!.at <= now) {
      const { at, member } = this.#pop();
      // Skip a stale entry, left from before the member's deadline became earlier.
      if (this.#filed.get(member) !== at) continue;
      this.#filed.delete(member);
      const deadline = member.deadline;
      if (deadline !== undefined && deadline <= now) out.push(member);
      else this.update(member);
    }
  }

  #push(item: { readonly at: Instant; readonly member: T }): void {
    const heap = this.#heap;
    let slot = heap.length;
    heap.push(item);
    while (slot > 0) {
      const parent = (slot - 1) >> 1;
      if (heap[parent]!.at <= item.at) break;
      heap[slot] = heap[parent]!;
      slot = parent;
    }
    heap[slot] = item;
  }

  #pop(): { readonly at: Instant; readonly member: T } {
    const heap = this.#heap;
    const top = heap[0]!;
    const last = heap.pop()!;
    if (heap.length === 0) return top;
    let slot = 0;
    for (;;) {
      let child = 2 * slot + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && heap[child + 1]!.at < heap[child]!.at) child += 1;
      if (heap[child]!.at >= last.at) break;
      heap[slot] = heap[child]!;
      slot = child;
    }
    heap[slot] = last;
    return top;
  }
}

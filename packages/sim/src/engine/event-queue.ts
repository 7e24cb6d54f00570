/**
 * The queue of future events, ordered by time and then by scheduling order. Future events are in a 4-ary heap in typed
 * arrays, and events due now are in a FIFO. Each event knows its index, so it can be removed immediately; drivers
 * cancel timers far more often than the timers fire.
 */
import { IDLE, READY, type SimEvent } from './sim-event.ts';

export class EventQueue {
  /** Virtual time in whole microseconds since the start of the world. */
  nowUs = 0;
  #sequence = 0;
  #size = 0;
  #times = new Float64Array(256);
  #sequences = new Float64Array(256);
  #events: SimEvent[] = [];
  /** Events due now, from `#readyHead` to `#readyEnd`. */
  #ready: (SimEvent | undefined)[] = [];
  #readyHead = 0;
  #readyEnd = 0;

  /** Number of scheduled events. */
  get size(): number {
    return this.#size + this.#readyEnd - this.#readyHead;
  }

  /** Schedules an event in O(log n). If `atUs` is now or in the past, it runs after all events that are already due. */
  schedule(event: SimEvent, atUs: number): void {
    event.sequence = this.#sequence++;
    if (!(atUs > this.nowUs)) {
      // NaN cannot be compared, so it would corrupt the order of the heap.
      if (Number.isNaN(atUs)) throw new RangeError(`${event.describe()}: the event time must be a number`);
      event.slot = READY;
      this.#ready[this.#readyEnd++] = event;
      return;
    }
    const slot = this.#size++;
    if (slot === this.#times.length) this.#grow();
    this.#up(slot, atUs, event.sequence, event);
  }

  /** Removes an event. Does nothing if it is not scheduled. */
  cancel(event: SimEvent): void {
    const { slot } = event;
    event.slot = IDLE;
    if (slot >= 0) this.#removeAt(slot);
    else if (slot === READY) {
      const index = this.#ready.indexOf(event, this.#readyHead);
      this.#ready[index] = undefined;
    }
  }

  /** True if both events are scheduled for the same future time. */
  areTogether(one: SimEvent, other: SimEvent): boolean {
    return one.slot >= 0 && other.slot >= 0 && this.#times[one.slot] === this.#times[other.slot];
  }

  /** Removes the next event at or before `limitUs` and advances time to it. Returns undefined if there is none. */
  next(limitUs: number): SimEvent | undefined {
    if (this.#size > 0 && this.#times[0]! <= this.nowUs) return this.#pop();
    while (this.#readyHead < this.#readyEnd) {
      const event = this.#ready[this.#readyHead];
      this.#ready[this.#readyHead++] = undefined;
      if (this.#readyHead === this.#readyEnd) {
        this.#readyHead = 0;
        this.#readyEnd = 0;
      }
      if (event !== undefined) {
        event.slot = IDLE;
        return event;
      }
    }
    if (this.#size === 0 || this.#times[0]! > limitUs) return undefined;
    this.nowUs = this.#times[0]!;
    return this.#pop();
  }

  /** Advances time. No event may be due before `atUs`. */
  advanceTo(atUs: number): void {
    if (atUs > this.nowUs) this.nowUs = atUs;
  }

  #pop(): SimEvent {
    const event = this.#events[0]!;
    event.slot = IDLE;
    this.#removeAt(0);
    return event;
  }

  #removeAt(slot: number): void {
    const last = --this.#size;
    const moved = this.#events[last]!;
    const time = this.#times[last]!;
    const sequence = this.#sequences[last]!;
    this.#events.pop();
    if (slot === last) return;
    const parent = (slot - 1) >> 2;
    if (slot > 0 && this.#isBefore(time, sequence, parent)) this.#up(slot, time, sequence, moved);
    else this.#down(slot, time, sequence, moved);
  }

  #isBefore(time: number, sequence: number, slot: number): boolean {
    const other = this.#times[slot]!;
    return time < other || (time === other && sequence < this.#sequences[slot]!);
  }

  #up(from: number, time: number, sequence: number, event: SimEvent): void {
    let slot = from;
    while (slot > 0) {
      const parent = (slot - 1) >> 2;
      if (!this.#isBefore(time, sequence, parent)) break;
      this.#place(slot, this.#times[parent]!, this.#sequences[parent]!, this.#events[parent]!);
      slot = parent;
    }
    this.#place(slot, time, sequence, event);
  }

  #down(from: number, time: number, sequence: number, event: SimEvent): void {
    const size = this.#size;
    let slot = from;
    for (;;) {
      const first = slot * 4 + 1;
      if (first >= size) break;
      const end = Math.min(first + 4, size);
      let least = first;
      for (let child = first + 1; child < end; child++) {
        if (this.#isBefore(this.#times[child]!, this.#sequences[child]!, least)) least = child;
      }
      if (this.#isBefore(time, sequence, least)) break;
      this.#place(slot, this.#times[least]!, this.#sequences[least]!, this.#events[least]!);
      slot = least;
    }
    this.#place(slot, time, sequence, event);
  }

  #place(slot: number, time: number, sequence: number, event: SimEvent): void {
    this.#times[slot] = time;
    this.#sequences[slot] = sequence;
    this.#events[slot] = event;
    event.slot = slot;
  }

  #grow(): void {
    const times = new Float64Array(this.#times.length * 2);
    const sequences = new Float64Array(this.#times.length * 2);
    times.set(this.#times);
    sequences.set(this.#sequences);
    this.#times = times;
    this.#sequences = sequences;
  }
}

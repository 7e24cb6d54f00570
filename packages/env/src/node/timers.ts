import type { Instant } from '@quorate/patterns/base';
import type { Clock, Timers } from '../clock.ts';
import { countFaked, hasFakeClock } from './clock.ts';
import { native } from './native-timers.ts';

/** Above this `setTimeout` fires at once. */
const TIMEOUT_MAX_MS = 2 ** 31 - 1;
/** A timer that is later than this has been forgotten by the platform, unless the thread was blocked; to fire it is right either way. */
const FORGOTTEN_MS = 100;

/**
 * All timers of an environment in one binary heap behind one `setTimeout`. Drivers dispose and re-arm a timer at nearly every
 * step; that is a heap operation here and touches the platform's timer only when the earliest deadline moves forward.
 * A disposed timer leaves the heap at once. `at` and `dispose` are O(log n).
 *
 * Everything hangs on that one `setTimeout`, and tests put another function in its place, which never fires, and take it away again with all that was armed. So
 * it is armed anew when somebody asks for a timer and `setTimeout` is not the one it was armed by, and `catchUp` looks after it when nobody asks.
 */
export class NodeTimers implements Timers {
  readonly #clock: Clock;
  readonly #onFirst: (() => void) | undefined;
  readonly #heap: Timer[] = [];
  #handle: ReturnType<typeof setTimeout> | undefined;
  #armedBy: typeof setTimeout = setTimeout;
  #armedFor = Number.POSITIVE_INFINITY;
  /** When the platform's timer is to fire. */
  #firesAt = Number.POSITIVE_INFINITY;
  #sequence = 0;
  /** Tells the platform's timer that counts from those that could not be cleared. */
  #arming = 0;

  /** `onFirst` is called when a timer is set and no other waits. */
  constructor(clock: Clock, onFirst?: () => void) {
    this.#onFirst = onFirst;
    this.#clock = clock;
  }

  at(when: Instant, fn: () => void): Disposable {
    if (!(when >= Number.NEGATIVE_INFINITY)) throw new RangeError(`timer: the instant must be a number, got ${when}`);
    const timer = new Timer(this, when, this.#sequence++, fn);
    if (this.#heap.length === 0) this.#onFirst?.();
    this.#push(timer);
    if (when < this.#armedFor || this.#armedBy !== setTimeout || this.#mayBeCleared) this.#arm();
    return timer;
  }

  /** By a test's `clearAllTimers()`, of which nobody is told. */
  get #mayBeCleared(): boolean {
    return this.#armedBy !== native.setTimeout && this.#handle !== undefined && hasFakeClock();
  }

  /** To be called now and then by something that no test can fake: fires what is due although the platform's timer did not. */
  catchUp(): void {
    const first = this.#heap[0];
    if (first === undefined || !(first.when + FORGOTTEN_MS < this.#clock.monotonic())) return;
    this.#disarm();
    this.#fireDue();
  }

  get size(): number {
    return this.#heap.length;
  }

  /** Invariant: afterwards the platform's timer fires no later than the earliest deadline (or is off when there is none). */
  #arm(): void {
    const first = this.#heap[0];
    this.#disarm();
    this.#armedBy = setTimeout;
    if (first === undefined || first.when === Number.POSITIVE_INFINITY) {
      this.#armedFor = Number.POSITIVE_INFINITY;
      return;
    }
    const now = this.#clock.monotonic();
    const delayMs = Math.min(TIMEOUT_MAX_MS, Math.max(0, Math.ceil(first.when - now)));
    this.#armedFor = first.when;
    this.#firesAt = now + delayMs;
    const arming = this.#arming;
    this.#handle = setTimeout(() => this.#fire(arming), delayMs);
  }

  #fire(arming: number): void {
    if (arming !== this.#arming) return;
    if (isFake(this.#armedBy, this.#handle)) countFaked(this.#firesAt - this.#clock.monotonic());
    this.#fireDue();
  }

  /**
   * A faked timer is cleared only while the same fake is in place, and one of `node:test` never: asked to clear a timer of before its last reset, it would
   * forget another one in its stead. What is left there does nothing when it fires.
   */
  #disarm(): void {
    const handle = this.#handle;
    this.#handle = undefined;
    this.#arming += 1;
    if (handle === undefined) return;
    if (this.#armedBy === native.setTimeout) native.clearTimeout(handle);
    else if (this.#armedBy === setTimeout && !isOfNodeTest(handle)) clearTimeout(handle);
  }

  #fireDue(): void {
    this.#handle = undefined;
    this.#armedFor = Number.NEGATIVE_INFINITY; // Nobody re-arms while the due ones run.
    // Those that are armed meanwhile for a time that has passed wait for the next turn, so that they cannot starve the rest.
    const fence = this.#sequence;
    const now = this.#clock.monotonic();
    const late: Timer[] = [];
    try {
      // `setTimeout` counts whole milliseconds from the loop's cached time and may be early by a fraction.
      while (this.#heap.length > 0 && this.#heap[0]!.when <= now) {
        const timer = this.#heap[0]!;
        this.#removeAt(0);
        if (timer.sequence >= fence) late.push(timer);
        else timer.fire();
      }
    } finally {
      for (const timer of late) if (timer.armed) this.#push(timer);
      this.#arm();
    }
  }

  /** @internal */
  remove(timer: Timer): void {
    if (timer.slot >= 0) this.#removeAt(timer.slot);
    if (this.#heap.length === 0 && this.#handle !== undefined) this.#arm();
  }

  #push(timer: Timer): void {
    this.#heap.push(timer);
    this.#up(timer, this.#heap.length - 1);
  }

  #removeAt(slot: number): void {
    const heap = this.#heap;
    heap[slot]!.slot = -1;
    const last = heap.pop()!;
    if (slot === heap.length) return;
    if (slot > 0 && last.before(heap[(slot - 1) >> 1]!)) this.#up(last, slot);
    else this.#down(last, slot);
  }

  #up(timer: Timer, from: number): void {
    const heap = this.#heap;
    let slot = from;
    while (slot > 0) {
      const parent = heap[(slot - 1) >> 1]!;
      if (!timer.before(parent)) break;
      heap[slot] = parent;
      parent.slot = slot;
      slot = (slot - 1) >> 1;
    }
    heap[slot] = timer;
    timer.slot = slot;
  }

  #down(timer: Timer, from: number): void {
    const heap = this.#heap;
    let slot = from;
    for (;;) {
      let child = 2 * slot + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && heap[child + 1]!.before(heap[child]!)) child += 1;
      const candidate = heap[child]!;
      if (!candidate.before(timer)) break;
      heap[slot] = candidate;
      candidate.slot = slot;
      slot = child;
    }
    heap[slot] = timer;
    timer.slot = slot;
  }
}

const isOfNodeTest = (handle: object): boolean => Object.hasOwn(handle, 'priorityQueuePosition');

/** One by which a test lets time pass: of `node:test`, or of `@sinonjs/fake-timers`, which Jest and Vitest use. Others only watch what the platform's does. */
function isFake(by: typeof setTimeout, handle: object | undefined): boolean {
  return by !== native.setTimeout && (Object.hasOwn(by, 'clock') || (handle !== undefined && isOfNodeTest(handle)));
}

class Timer implements Disposable {
  readonly when: Instant;
  readonly sequence: number;
  /** Position in the heap; -1 when not in it. */
  slot = -1;
  readonly #owner: NodeTimers;
  #fn: (() => void) | undefined;

  constructor(owner: NodeTimers, when: Instant, sequence: number, fn: () => void) {
    this.#owner = owner;
    this.when = when;
    this.sequence = sequence;
    this.#fn = fn;
  }

  get armed(): boolean {
    return this.#fn !== undefined;
  }

  /** Equal instants fire in the order in which they were set. */
  before(other: Timer): boolean {
    return this.when < other.when || (this.when === other.when && this.sequence < other.sequence);
  }

  fire(): void {
    const fn = this.#fn;
    this.#fn = undefined;
    fn?.();
  }

  [Symbol.dispose](): void {
    if (this.#fn === undefined) return;
    this.#fn = undefined;
    this.#owner.remove(this);
  }
}

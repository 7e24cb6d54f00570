import type { Instant } from '@quorate/patterns/base';
import type { Clock, Timers } from '../../clock.ts';
import { countFaked, hasFakeClock } from './clock.ts';
import { native } from './native-timers.ts';

/** The longest delay that `setTimeout` supports. With a longer one, it fires immediately. */
const TIMEOUT_MAX_MS = 2 ** 31 - 1;
/** A timer this overdue was lost by the platform, or the thread was blocked. Firing it is correct in both cases. */
const OVERDUE_MS = 100;

/**
 * Keeps all timers of an environment in a binary heap behind a single `setTimeout`. Drivers cancel and reset a timer on
 * almost every step; here that is a heap operation, and the platform timer changes only if the earliest deadline moves
 * earlier. Disposed timers are removed immediately. `at` and `dispose` are O(log n).
 *
 * Tests can replace `setTimeout` with a fake that never fires, and later discard it along with its pending timers. The
 * platform timer is therefore set again if `setTimeout` has changed when a timer is added. `catchUp` covers the case
 * where none is added.
 */
export class NodeTimers implements Timers {
  readonly #clock: Clock;
  readonly #onFirst: (() => void) | undefined;
  readonly #heap: Timer[] = [];
  #handle: ReturnType<typeof setTimeout> | undefined;
  #armedBy: typeof setTimeout = setTimeout;
  #armedFor = Number.POSITIVE_INFINITY;
  /** The time at which the platform timer is due. */
  #firesAt = Number.POSITIVE_INFINITY;
  #sequence = 0;
  /** A generation number that distinguishes the current platform timer from old ones that could not be cleared. */
  #arming = 0;

  /** `onFirst` is called when a timer is added to an empty heap. */
  constructor(clock: Clock, onFirst?: () => void) {
    this.#onFirst = onFirst;
    this.#clock = clock;
  }

  at(when: Instant, fn: () => void): Disposable {
    if (!(when >= Number.NEGATIVE_INFINITY)) throw new RangeError(`timer deadline must be a number, got ${when}`);
    const timer = new Timer(this, when, this.#sequence++, fn);
    if (this.#heap.length === 0) {
      this.#onFirst?.();
      this.#handle?.ref?.();
    }
    this.#push(timer);
    if (when < this.#armedFor || this.#armedBy !== setTimeout || this.#mayBeCleared) this.#arm();
    return timer;
  }

  inBackground(when: Instant, fn: () => void): Disposable {
    const delayMs = Math.min(TIMEOUT_MAX_MS, Math.max(0, Math.ceil(when - this.#clock.monotonic())));
    const handle = native.setTimeout(fn, delayMs);
    handle.unref?.();
    return { [Symbol.dispose]: () => native.clearTimeout(handle) };
  }

  /** True if a test's `clearAllTimers()` could have silently cancelled the platform timer. */
  get #mayBeCleared(): boolean {
    return this.#armedBy !== native.setTimeout && this.#handle !== undefined && hasFakeClock();
  }

  /** Fires overdue timers if the platform timer was lost. Call it periodically from a timer that tests cannot fake. */
  catchUp(): void {
    const first = this.#heap[0];
    if (first === undefined || !(first.when + OVERDUE_MS < this.#clock.monotonic())) return;
    this.#disarm();
    this.#fireDue();
  }

  get size(): number {
    return this.#heap.length;
  }

  /** Sets the platform timer to fire no later than the earliest deadline, or clears it if there is none. */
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
   * Clears the platform timer. A fake timer is cleared only while the same fake is installed. One from `node:test` is
   * never cleared, because clearing a timer from before a reset cancels an unrelated one. An uncleared timer does
   * nothing when it fires.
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
    this.#armedFor = Number.NEGATIVE_INFINITY; // Prevents re-arming while the due timers run.
    // Overdue timers added by these callbacks wait for the next iteration, so that they cannot starve the event loop.
    const fence = this.#sequence;
    const now = this.#clock.monotonic();
    const late: Timer[] = [];
    try {
      // `setTimeout` counts whole milliseconds from the loop's cached time, so it can fire slightly early.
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
    if (this.#heap.length > 0 || this.#handle === undefined) return;
    // A client sets and cancels one timeout per request. An idle platform timer is much cheaper than a new one each
    // time.
    if (this.#armedBy === native.setTimeout && this.#handle.unref !== undefined) this.#handle.unref();
    else this.#arm();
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

/** Detects the fake timers of `node:test` and `@sinonjs/fake-timers` (Jest, Vitest), as opposed to mere spies. */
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

  /** Orders by deadline, then by creation order. */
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

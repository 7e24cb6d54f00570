/**
 * A hierarchical timing wheel, in which the cost of starting and stopping a timer does not depend on their number.
 * Varghese, Lauck, "Hashed and Hierarchical Timing Wheels", SOSP 1987, section 6.2 (scheme 7).
 *
 * Each level has 64 slots. A slot of the lowest level is one tick of 1 ms, and a slot of each higher level spans the
 * whole level below. A timer is placed by its remaining time. When its slot is reached it cascades to a lower level, at
 * most once per level, until it is due. A timer beyond the range of all levels (two years) waits in the top level and
 * is placed again.
 *
 * Timers never fire early, and fire less than one tick late. Starting and stopping are O(1), expiry is amortised O(1),
 * and skipping idle time is O(levels).
 */
import { assert, Instant } from '../base/index.ts';
import { expectTime } from '../base/numbers.ts';

const BITS = 6;
const SLOTS = 1 << BITS;
const LEVELS = 6;
/** The length of a slot at each level, in ticks. The last element is the span of the whole wheel. */
const SPAN: readonly number[] = Array.from({ length: LEVELS + 1 }, (_, level) => SLOTS ** level);
/** The most timers in one slot that are scanned to find the exact earliest deadline. */
const SCAN_MAX = 64;
const DUE = -2;
const NOWHERE = -1;

/** A timer. Subclass it to attach data. Only the wheel may change its fields. */
export class WheelTimer {
  dueAt = 0;
  /** Where the timer is: level × 64 + slot, `NOWHERE` if it is not running, or `DUE` if it is waiting to be taken. */
  place: number = NOWHERE;
  before: WheelTimer | undefined = undefined;
  after: WheelTimer | undefined = undefined;
}

/** An intrusive doubly linked list of timers, which makes removal O(1). */
interface Slot {
  first: WheelTimer | undefined;
  last: WheelTimer | undefined;
}

/** A hierarchical timing wheel with O(1) start and stop, and a resolution of 1 ms. */
export class TimingWheel<T extends WheelTimer> {
  readonly #slots: Slot[] = Array.from({ length: LEVELS * SLOTS }, () => ({ first: undefined, last: undefined }));
  /** A bitmap of the non-empty slots, with two 32-bit words per level. */
  readonly #occupied = new Uint32Array(LEVELS * 2);
  readonly #due: Slot = { first: undefined, last: undefined };
  /** Everything up to and including this tick has been moved to `#due`. */
  #tick: number;
  #size = 0;

  constructor(now: Instant) {
    expectTime(now);
    this.#tick = Math.floor(now);
  }

  get size(): number {
    return this.#size;
  }

  isWaiting(timer: T): boolean {
    return timer.place !== NOWHERE;
  }

  /** Starts a timer that is not running. O(1). */
  start(timer: T, dueAt: Instant): void {
    assert(timer.place === NOWHERE, 'the timer is already running; stop it before starting it again');
    assert(!Number.isNaN(dueAt), 'dueAt must be a number');
    timer.dueAt = dueAt;
    this.#size += 1;
    this.#place(timer);
  }

  /** Stops a timer. Returns false if it was not running. O(1). */
  stop(timer: T): boolean {
    if (timer.place === NOWHERE) return false;
    this.#unlink(timer);
    this.#size -= 1;
    return true;
  }

  /** Removes and returns a timer that is due, earliest first. `now` must not decrease. */
  takeDue(now: Instant): T | undefined {
    expectTime(now);
    if (this.#due.first === undefined) this.#advance(Math.floor(now));
    const { first } = this.#due;
    if (first === undefined) return undefined;
    this.#unlink(first);
    this.#size -= 1;
    return first as T;
  }

  /**
   * When `takeDue` should next be called, or undefined if no timer is running. It is never late. It can be up to one
   * slot early if a higher-level slot holds more than 64 timers, or a timer is more than two years away.
   */
  get deadline(): Instant | undefined {
    if (this.#size === 0) return undefined;
    if (this.#due.first !== undefined) return Instant.of(this.#tick);
    let earliest = Number.POSITIVE_INFINITY;
    for (let level = 0; level < LEVELS; level++) {
      const start = this.#nextOf(level);
      if (start < earliest) earliest = Math.min(earliest, this.#earliestIn(level, start));
    }
    return Instant.of(earliest);
  }

  clear(): void {
    for (const slot of [...this.#slots, this.#due]) while (slot.first !== undefined) this.#unlink(slot.first);
    this.#size = 0;
  }

  /** The tick at which the first occupied slot of a level begins; infinity when there is none. */
  #nextOf(level: number): number {
    const [low, high] = [this.#occupied[level * 2]!, this.#occupied[level * 2 + 1]!];
    if (low === 0 && high === 0) return Number.POSITIVE_INFINITY;
    const here = Math.floor(this.#tick / SPAN[level]!);
    const from = here % SLOTS;
    // The current slot was already emptied, so any timer in it now is a full rotation away.
    const at = nextBit(low, high, (from + 1) % SLOTS);
    const ahead = (at - from + SLOTS) % SLOTS || SLOTS;
    return (here + ahead) * SPAN[level]!;
  }

  #earliestIn(level: number, start: number): number {
    if (level === 0) return start;
    const slot = this.#slots[level * SLOTS + (Math.floor(start / SPAN[level]!) % SLOTS)]!;
    let earliest = Number.POSITIVE_INFINITY;
    let looked = 0;
    for (let timer = slot.first; timer !== undefined; timer = timer.after) {
      if (++looked > SCAN_MAX) return start;
      const tick = Math.ceil(timer.dueAt);
      // A timer beyond the wheel's range is placed again when this slot starts. Its own deadline cannot be used,
      // because timers in later slots may be due before it.
      earliest = Math.min(earliest, tick < start + SPAN[level]! ? tick : start);
    }
    return Math.max(start, earliest);
  }

  #advance(to: number): void {
    while (this.#tick < to && this.#due.first === undefined) {
      let level = 0;
      let next = Number.POSITIVE_INFINITY;
      // If slots of several levels start at the same tick, take the highest first: its timers may be due in that tick.
      for (let each = 0; each < LEVELS; each++) {
        const start = this.#nextOf(each);
        if (start <= next) [next, level] = [start, each];
      }
      this.#tick = Math.min(to, next);
      if (next > to) return;
      this.#open(level, next);
      while (level > 0) {
        level -= 1;
        if (this.#isOccupied(level, next)) this.#open(level, next);
      }
    }
  }

  /** Cascades a slot that has been reached: each of its timers becomes due or moves to a lower level. */
  #open(level: number, tick: number): void {
    const slot = this.#slots[level * SLOTS + (Math.floor(tick / SPAN[level]!) % SLOTS)]!;
    let timer = slot.first;
    while (timer !== undefined) {
      const { after }: WheelTimer = timer;
      this.#unlink(timer);
      this.#place(timer as T);
      timer = after;
    }
  }

  #isOccupied(level: number, tick: number): boolean {
    const at = Math.floor(tick / SPAN[level]!) % SLOTS;
    return ((this.#occupied[level * 2 + (at >> 5)]! >>> (at & 31)) & 1) === 1;
  }

  #place(timer: T): void {
    const tick = Math.ceil(timer.dueAt);
    const ahead = tick - this.#tick;
    if (ahead <= 0) return this.#link(this.#due, timer, DUE);
    let level = 0;
    while (level < LEVELS - 1 && ahead >= SPAN[level + 1]!) level += 1;
    // A timer beyond the wheel's range goes into the farthest slot, and is placed again from there.
    const reach = Math.min(tick, this.#tick + SPAN[LEVELS]! - SPAN[LEVELS - 1]!);
    const at = Math.floor(reach / SPAN[level]!) % SLOTS;
    this.#occupied[level * 2 + (at >> 5)]! |= 1 << (at & 31);
    this.#link(this.#slots[level * SLOTS + at]!, timer, level * SLOTS + at);
  }

  #link(slot: Slot, timer: WheelTimer, place: number): void {
    timer.place = place;
    timer.before = slot.last;
    timer.after = undefined;
    if (slot.last === undefined) slot.first = timer;
    else slot.last.after = timer;
    slot.last = timer;
  }

  #unlink(timer: WheelTimer): void {
    const { place, before, after } = timer;
    const slot = place === DUE ? this.#due : this.#slots[place]!;
    if (before === undefined) slot.first = after;
    else before.after = after;
    if (after === undefined) slot.last = before;
    else after.before = before;
    timer.before = undefined;
    timer.after = undefined;
    timer.place = NOWHERE;
    if (place >= 0 && slot.first === undefined) {
      const at = place % SLOTS;
      this.#occupied[((place - at) / SLOTS) * 2 + (at >> 5)]! &= ~(1 << (at & 31));
    }
  }
}

/** Returns the first set bit of a 64-bit map at or after `from`, wrapping around. At least one bit must be set. */
function nextBit(low: number, high: number, from: number): number {
  const words = [low >>> 0, high >>> 0];
  const word = from >> 5;
  const first = (words[word]! & (~0 << (from & 31))) >>> 0;
  if (first !== 0) return word * 32 + lowest(first);
  const other = words[1 - word]!;
  if (other !== 0) return (1 - word) * 32 + lowest(other);
  return word * 32 + lowest(words[word]!);
}

function lowest(word: number): number {
  return 31 - Math.clz32(word & -word);
}

/**
 * A linked list sorted by due time, with insertion from the tail. If all items have the same delay, as the timeouts of
 * one policy do, insertion and removal are O(1) and allocate nothing. Insertion takes one step per item that is due
 * later, so use a heap or timer wheel for arbitrary times.
 */
import { assert, Instant } from '../base/index.ts';
import { RecoverableTimer } from './recoverable-timer.ts';
import type { SteadyTime } from './steady-time.ts';

/** A list node. It belongs to at most one list at a time, and only the list changes its fields. */
export class DueItem {
  dueAt = 0;
  before: DueItem | undefined = undefined;
  after: DueItem | undefined = undefined;
  isWaiting = false;
}

export class DueList<T extends DueItem> {
  #first: T | undefined;
  #last: T | undefined;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get deadline(): Instant | undefined {
    return this.#first === undefined ? undefined : Instant.of(this.#first.dueAt);
  }

  /** Inserts after all items due at or before `dueAt`. O(1) if no item is due later. */
  add(item: T, dueAt: number): void {
    assert(!item.isWaiting, 'the item is already in a list');
    item.isWaiting = true;
    item.dueAt = dueAt;
    let before = this.#last;
    while (before !== undefined && before.dueAt > dueAt) before = before.before as T | undefined;
    const after = (before === undefined ? this.#first : before.after) as T | undefined;
    item.before = before;
    item.after = after;
    if (before === undefined) this.#first = item;
    else before.after = item;
    if (after === undefined) this.#last = item;
    else after.before = item;
    this.#size += 1;
  }

  /** Removes the item in O(1). Returns false if it was not in the list. */
  remove(item: T): boolean {
    if (!item.isWaiting) return false;
    item.isWaiting = false;
    if (item.before === undefined) this.#first = item.after as T | undefined;
    else item.before.after = item.after;
    if (item.after === undefined) this.#last = item.before as T | undefined;
    else item.after.before = item.before;
    item.before = undefined;
    item.after = undefined;
    this.#size -= 1;
    return true;
  }

  /** Removes and returns the earliest item if it is due at `now`. */
  takeDue(now: number): T | undefined {
    const first = this.#first;
    if (first === undefined || first.dueAt > now) return undefined;
    this.remove(first);
    return first;
  }
}

/** Maximum timer duration. A leftover timer delays process exit by at most this long. */
const SLICE_MS = 250;
/** A timer that fires later than this indicates a blocked event loop. */
const LATE_MS = 5;

/**
 * One timer for all items of a list. It is not reset when an item is removed early, as most are, because arming a timer
 * costs more than the rest of a call.
 *
 * Timers run before I/O callbacks. After the event loop was blocked, responses that arrived in time may still be
 * unread, and requests may not have been sent. A late timer therefore grants a grace period instead of expiring items.
 * The period equals the timer's lag, capped at the items' usual delay, and lasts at least one event-loop iteration. An
 * item gets at most two: one iteration reads the pending I/O, and the second covers the case that this blocks the loop
 * again.
 */
export class SharedTimer<T extends DueItem> implements Disposable {
  readonly #time: SteadyTime;
  readonly #list: DueList<T> = new DueList();
  readonly #due: (item: T) => void;
  readonly #fire = (): void => this.#fired();
  readonly #timer = new RecoverableTimer();
  #armedAt = 0;
  #armedFor = Number.POSITIVE_INFINITY;
  /** End of the grace period. No item expires before it. */
  #graceUntil = Number.NEGATIVE_INFINITY;
  /** Start times of the last two consecutive grace periods. */
  #lastGraceAt = Number.NEGATIVE_INFINITY;
  #previousGraceAt = Number.NEGATIVE_INFINITY;
  /** The delay of the most recently added item. */
  #delayMs = 0;

  /** `due` is called for each expired item, after its removal from the list. */
  constructor(time: SteadyTime, due: (item: T) => void) {
    this.#time = time;
    this.#due = due;
  }

  get size(): number {
    return this.#list.size;
  }

  /** Reads the clock once. */
  add(item: T, delayMs: number): void {
    const now = this.#time.now();
    this.#delayMs = delayMs;
    this.#list.add(item, now + delayMs);
    if (item.dueAt < this.#armedFor) this.#arm(now);
    // Re-arm for the same due time, so that the timer's lag can still be measured.
    else if (this.#timer.mayBeLost(now, this.#time.epoch)) this.#set(now, this.#armedFor);
  }

  remove(item: T): boolean {
    return this.#list.remove(item);
  }

  /** Removes and returns the earliest item, whether or not it is due. */
  take(): T | undefined {
    return this.#list.takeDue(Number.POSITIVE_INFINITY);
  }

  #arm(now: Instant): void {
    const { deadline } = this.#list;
    if (deadline === undefined) return;
    const when = Math.max(this.#graceUntil, Math.min(deadline, now + SLICE_MS));
    this.#armedFor = when;
    this.#set(now, when);
  }

  #set(now: number, when: number): void {
    this.#armedAt = now;
    this.#timer.set(now, when, this.#time.epoch, (fire) => this.#time.at(Instant.of(when), fire), this.#fire);
  }

  #fired(): void {
    const now = this.#time.reached(Instant.of(this.#armedFor), this.#armedAt);
    const lateMs = now - this.#armedFor;
    this.#armedFor = Number.POSITIVE_INFINITY;
    let expireUpTo: number = now;
    if (lateMs > LATE_MS) {
      expireUpTo = this.#previousGraceAt;
      this.#previousGraceAt = this.#lastGraceAt;
      this.#lastGraceAt = now;
      this.#graceUntil = now + Math.min(lateMs, this.#delayMs);
    } else {
      this.#previousGraceAt = Number.NEGATIVE_INFINITY;
      this.#lastGraceAt = Number.NEGATIVE_INFINITY;
    }
    try {
      for (let item = this.#list.takeDue(expireUpTo); item !== undefined; item = this.#list.takeDue(expireUpTo))
        this.#due(item);
    } finally {
      // Re-arm even if a callback threw, so that the remaining items still expire.
      this.#arm(this.#time.now());
    }
  }

  /** Stops the timer. Items still in the list do not expire. */
  [Symbol.dispose](): void {
    this.#timer.stop();
    this.#armedFor = Number.POSITIVE_INFINITY;
  }
}

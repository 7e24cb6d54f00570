import type { AbortListener } from '@quorate/patterns/base';
import type { Timeout } from './counter.ts';

/** What one call asks for. */
export interface Demand extends Timeout {
  readonly amount: number;
  readonly priority: number;
  /** False for `tryAcquire`, which takes what is available now, even if others are waiting for a larger amount. */
  readonly waits: boolean;
  readonly waitMaxMs: number;
  readonly signal: AbortSignal | undefined;
  /** Whether the caller wants `remaining` and `resetMs`, which cost some backends extra work. */
  readonly needsUsage: boolean;
}

export interface Decision {
  /** 0 if the amount was consumed. Otherwise the time after which to try again. */
  readonly waitMs: number;
  readonly remaining?: number | undefined;
  readonly resetMs?: number | undefined;
}

export interface Waiter extends AbortListener {
  readonly demand: Demand;
  /** The arrival order within its queue. */
  readonly sequence: number;
  readonly deadline: number;
  timer: Disposable | undefined;
  /** Whether its amount is part of the request in flight. */
  isInFlight: boolean;
  resolve(decision: Decision): void;
  reject(error: unknown): void;
}

interface Lane {
  readonly priority: number;
  readonly waiters: Set<Waiter>;
  backlog: number;
}

/** What a waiter adds to the wait of later ones. One with a deadline may be gone by then. */
export const backlogOf = ({ demand }: Waiter): number =>
  demand.waitMaxMs === Number.POSITIVE_INFINITY ? demand.amount : 0;

/** The undecided calls of one counter, ordered by priority and then by arrival. */
export class Waiters {
  /** Those that may not wait, or have reached their deadline. */
  readonly overdue: Set<Waiter> = new Set();
  /** The highest priority first. Invariant: only a sole lane is empty, which is kept for the next call. */
  readonly #lanes: Lane[] = [];
  readonly #byPriority = new Map<number, Lane>();

  get isEmpty(): boolean {
    return this.#lanes.length === 0 || this.#lanes[0]!.waiters.size === 0;
  }

  /** The first one that is not a `tryAcquire`. */
  get firstWaiting(): Waiter | undefined {
    for (const waiter of this) if (waiter.demand.waits) return waiter;
    return undefined;
  }

  has(waiter: Waiter): boolean {
    return this.#byPriority.get(waiter.demand.priority)?.waiters.has(waiter) === true;
  }

  add(waiter: Waiter): void {
    const lane = this.#byPriority.get(waiter.demand.priority) ?? this.#addLane(waiter.demand.priority);
    lane.waiters.add(waiter);
    lane.backlog += backlogOf(waiter);
  }

  /** Returns false if it was not present. */
  delete(waiter: Waiter): boolean {
    const lane = this.#byPriority.get(waiter.demand.priority);
    if (lane?.waiters.delete(waiter) !== true) return false;
    this.overdue.delete(waiter);
    lane.backlog -= backlogOf(waiter);
    if (lane.waiters.size > 0) return true;
    // The sum of fractions may not have returned to 0.
    lane.backlog = 0;
    if (this.#lanes.length > 1) this.#removeLane(lane);
    return true;
  }

  /** The amount that would be ahead of a new waiter with this priority. */
  backlog(priority: number): number {
    return this.#lanes.reduce((sum, lane) => (lane.priority >= priority ? sum + lane.backlog : sum), 0);
  }

  /** The current waiter may be deleted during the iteration. */
  [Symbol.iterator](): Iterator<Waiter> {
    return this.#lanes.length === 1 ? this.#lanes[0]!.waiters.values() : this.#ofAllLanes();
  }

  *#ofAllLanes(): Generator<Waiter> {
    for (let index = 0; index < this.#lanes.length;) {
      const lane = this.#lanes[index]!;
      yield* lane.waiters;
      if (this.#lanes[index] === lane) index += 1;
    }
  }

  #removeLane(lane: Lane): void {
    this.#byPriority.delete(lane.priority);
    this.#lanes.splice(this.#lanes.indexOf(lane), 1);
  }

  #addLane(priority: number): Lane {
    if (this.#lanes[0]?.waiters.size === 0) this.#removeLane(this.#lanes[0]);
    const lane: Lane = { priority, waiters: new Set(), backlog: 0 };
    this.#byPriority.set(priority, lane);
    if (priority > (this.#lanes[0]?.priority ?? priority)) this.#lanes.unshift(lane);
    else this.#lanes.splice(this.#lanes.findLastIndex((other) => other.priority > priority) + 1, 0, lane);
    return lane;
  }
}

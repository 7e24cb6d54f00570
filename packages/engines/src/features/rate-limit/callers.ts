import type { AbortListener } from '@quorate/patterns/base';

export interface Wish {
  readonly amount: number;
  readonly priority: number;
  /** False: it is answered by what is there, whoever waits for more. */
  readonly waits: boolean;
  readonly waitMaxMs: number;
  readonly signal: AbortSignal | undefined;
  /** How long the engine may be silent. */
  readonly timeoutMs: number;
}

export interface Caller extends AbortListener {
  readonly wish: Wish;
  /** Grows from call to call. */
  readonly number: number;
  readonly giveUpAt: number;
  timer: Disposable | undefined;
  /** The request that is under way is for it, too. */
  isAskedFor: boolean;
  /** 0: it was taken. */
  resolve(waitMs: number): void;
  reject(error: unknown): void;
}

interface Lane {
  readonly priority: number;
  readonly callers: Set<Caller>;
  backlog: number;
}

/** What it adds to the wait of those behind it: who has a bound may be gone by then. */
export const backlogOf = ({ wish }: Caller): number => (wish.waitMaxMs === Number.POSITIVE_INFINITY ? wish.amount : 0);

/** Those of one limit that have no answer yet: by priority, and then as they came. */
export class Callers {
  /** Those that do not wait, or no longer. */
  readonly hurried: Set<Caller> = new Set();
  /** The most urgent first. Invariant: none is empty. */
  readonly #lanes: Lane[] = [];
  readonly #byPriority = new Map<number, Lane>();

  get isEmpty(): boolean {
    return this.#lanes.length === 0;
  }

  get firstWaiter(): Caller | undefined {
    for (const caller of this) if (caller.wish.waits) return caller;
    return undefined;
  }

  has(caller: Caller): boolean {
    return this.#byPriority.get(caller.wish.priority)?.callers.has(caller) === true;
  }

  add(caller: Caller): void {
    const lane = this.#byPriority.get(caller.wish.priority) ?? this.#open(caller.wish.priority);
    lane.callers.add(caller);
    lane.backlog += backlogOf(caller);
  }

  /** Whether it was there. */
  delete(caller: Caller): boolean {
    const lane = this.#byPriority.get(caller.wish.priority);
    if (lane?.callers.delete(caller) !== true) return false;
    this.hurried.delete(caller);
    lane.backlog -= backlogOf(caller);
    if (lane.callers.size > 0) return true;
    this.#byPriority.delete(lane.priority);
    this.#lanes.splice(this.#lanes.indexOf(lane), 1);
    return true;
  }

  /** Before one who comes with that priority. */
  backlog(priority: number): number {
    return this.#lanes.reduce((sum, lane) => (lane.priority >= priority ? sum + lane.backlog : sum), 0);
  }

  /** The one that has just been given may be deleted. */
  *[Symbol.iterator](): Generator<Caller> {
    for (let at = 0; at < this.#lanes.length; ) {
      const lane = this.#lanes[at]!;
      yield* lane.callers;
      if (this.#lanes[at] === lane) at += 1;
    }
  }

  #open(priority: number): Lane {
    const lane: Lane = { priority, callers: new Set(), backlog: 0 };
    this.#byPriority.set(priority, lane);
    if (priority > (this.#lanes[0]?.priority ?? priority)) this.#lanes.unshift(lane);
    else this.#lanes.splice(this.#lanes.findLastIndex((other) => other.priority > priority) + 1, 0, lane);
    return lane;
  }
}

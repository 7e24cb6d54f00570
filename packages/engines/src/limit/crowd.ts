import { Instant } from '@quorate/patterns/base';
import { RequestBatch } from '@quorate/patterns/channels';
import type { Spent } from '../ports.ts';

/** Nothing here waits for a time. */
const WHENEVER: Instant = Instant.of(0);
const UNBOUNDED = { itemsMax: Number.POSITIVE_INFINITY, queuedMax: Number.POSITIVE_INFINITY };

/** The answer to who has given up before it was his turn to be asked for. */
export const NOT_ASKED: Spent = { waitMs: Number.POSITIVE_INFINITY };

/** `isSum`: of several callers, none of whom is told how long that would take. */
type Spend = (amount: number, isSum: boolean) => Promise<Spent>;

export interface Wish {
  readonly amount: number;
  readonly priority: number;
  /** Of one that stands in line when it is refused. */
  readonly waitMaxMs?: number;
  /** Asked only when there was not enough for it and those before it. */
  readonly hasGivenUp?: (() => boolean) | undefined;
}

interface Caller {
  readonly wish: Wish;
  isAnswered: boolean;
  resolve(spent: Spent): void;
  reject(error: unknown): void;
}

/** The callers of one request, who are asked for by halves when there is not enough for all. */
interface Round {
  readonly callers: readonly Caller[];
  /** So many halves use up what there was. More are granted of what comes in meanwhile, which may go on for as long as there are callers. */
  grantsLeft: number;
  hasGranted: boolean;
}

/**
 * Callers of one process who ask at the same moment go as one request, for the sum of what they want. Who comes while a request is under way goes with the next one; who comes
 * alone is asked for at once. When there is not enough for all, those who came first are served. Where the engine is slower than the rate nobody is refused, and the queue is here:
 * so it goes by priority too.
 */
export class Crowd {
  readonly #most: number;
  readonly #spend: Spend;
  /** By priority. Invariant: none is empty. */
  readonly #waiting = new Map<number, RequestBatch<Caller>>();
  /** Those of them, and of who is being asked for, that would stand in line, in their order. */
  readonly #patient = new Set<Caller>();
  /** Those who may give up before their turn, with `#granted` when they came. */
  readonly #behind = new Map<Caller, number>();
  /** Batches of which something was granted. */
  #granted = 0;
  #isAsking = false;

  /** `most`: that can be had at once. */
  constructor(most: number, spend: Spend) {
    this.#most = most;
    this.#spend = spend;
  }

  get hasPatient(): boolean {
    return this.#patient.size > 0;
  }

  spend(wish: Wish): Promise<Spent> {
    return new Promise((resolve, reject) => {
      const caller = { wish, isAnswered: false, resolve, reject };
      const queue = this.#waiting.get(wish.priority) ?? new RequestBatch({ ...UNBOUNDED, bytesMax: this.#most });
      this.#waiting.set(wish.priority, queue);
      queue.add(caller, wish.amount, WHENEVER);
      if (wish.waitMaxMs !== undefined) this.#patient.add(caller);
      if (wish.hasGivenUp !== undefined && this.#queuedFrom(wish.priority) > this.#most)
        this.#behind.set(caller, this.#granted);
      if (!this.#isAsking) void this.#ask();
    });
  }

  async #ask(): Promise<void> {
    this.#isAsking = true;
    // Those who are called back together ask again together.
    await undefined;
    while (this.#waiting.size > 0) {
      const next = this.#next();
      if (next.every(({ isAnswered }) => isAnswered)) continue;
      const round = { callers: next, grantsLeft: Math.log2(next.length) + 1, hasGranted: false };
      await this.#serve(next, round);
      if (round.hasGranted) this.#sendAway();
    }
    this.#isAsking = false;
  }

  #queuedFrom(least: number): number {
    let amount = 0;
    for (const [priority, { queuedBytes }] of this.#waiting) if (priority >= least) amount += queuedBytes;
    return amount;
  }

  /** Not after the first batch: most often the next one is refused, and all hear for how long. */
  #sendAway(): void {
    this.#granted += 1;
    for (const [caller, since] of this.#behind)
      if (this.#granted > since + 1 && caller.wish.hasGivenUp!()) this.#answered(caller).resolve(NOT_ASKED);
  }

  /** For one request, the most urgent first. */
  #next(): readonly Caller[] {
    const next: Caller[] = [];
    let left = this.#most;
    for (const [priority, queue] of [...this.#waiting].sort(([a], [b]) => b - a)) {
      if (next.length > 0 && queue.queuedBytes > left) break;
      left -= queue.queuedBytes;
      for (const caller of queue.take(WHENEVER)!) next.push(caller);
      queue.answered();
      if (queue.queued === 0) this.#waiting.delete(priority);
    }
    return next;
  }

  async #serve(given: readonly Caller[], round: Round): Promise<void> {
    const callers = given.filter(({ isAnswered }) => !isAnswered);
    if (callers.length === 0) return;
    let spent: Spent;
    try {
      spent = await this.#spend(
        callers.reduce((sum, { wish }) => sum + wish.amount, 0),
        callers.length > 1,
      );
    } catch (error) {
      return this.#fail(callers, error);
    }
    if (spent.waitMs === 0 || callers.length === 1) {
      for (const caller of callers) this.#answered(caller).resolve(spent);
      if (spent.waitMs > 0) return this.#refuseBehind(callers[0]!.wish, spent);
      round.hasGranted = true;
      if (--round.grantsLeft >= 0) return;
      for (const caller of round.callers) if (caller.wish.hasGivenUp?.()) this.#answered(caller).resolve(NOT_ASKED);
      return this.#sendAway();
    }
    const half = Math.ceil(callers.length / 2);
    await this.#serve(callers.slice(0, half), round);
    await this.#serve(callers.slice(half), round);
  }

  /** Together: asked for one by one, they might be served before who stands in line by then, or come to it after later ones. Who wants more and has a bound must hear his own time. */
  #refuseBehind({ amount, waitMaxMs }: Wish, refusal: Spent): void {
    // Nobody would stand in line before them, though some have come earlier.
    if (waitMaxMs === undefined || waitMaxMs < refusal.waitMs) return;
    for (const other of this.#patient) {
      const { wish } = other;
      const wantsMore = wish.amount > amount && wish.waitMaxMs === Number.POSITIVE_INFINITY;
      if (wish.amount === amount || wantsMore) this.#answered(other).resolve(refusal);
    }
  }

  #fail(callers: readonly Caller[], error: unknown): void {
    for (const caller of callers) this.#answered(caller).reject(error);
    if ((error as { code?: unknown }).code !== 'timed-out') return;
    // They have waited for the same silence.
    for (const queue of this.#waiting.values())
      for (const caller of queue.clear()) this.#answered(caller).reject(error);
    this.#waiting.clear();
  }

  #answered(caller: Caller): Caller {
    caller.isAnswered = true;
    this.#patient.delete(caller);
    this.#behind.delete(caller);
    return caller;
  }
}

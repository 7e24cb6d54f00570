import { Instant } from '@quorate/patterns/base';
import { RequestBatch } from '@quorate/patterns/channels';
import type { Spent } from '../ports.ts';

/** Nothing here waits for a time. */
const WHENEVER: Instant = Instant.of(0);

/** `isSum`: of several callers, none of whom is told how long that would take. */
type Spend = (amount: number, isSum: boolean) => Promise<Spent>;

interface Caller {
  readonly amount: number;
  /** When refused, it stands in line. */
  readonly waits: boolean;
  isAnswered: boolean;
  resolve(spent: Spent): void;
  reject(error: unknown): void;
}

/**
 * Callers of one process who ask at the same moment go as one request, for the sum of what they want. Who comes while a request is under way goes with the next one; who comes
 * alone is asked for at once. When there is not enough for all, those who came first are served.
 */
export class Crowd {
  readonly #spend: Spend;
  readonly #waiting: RequestBatch<Caller>;
  /** Those of them, and of who is being asked for, that would stand in line, in their order. */
  readonly #patient = new Set<Caller>();
  #isAsking = false;

  /** `most`: that can be had at once. */
  constructor(most: number, spend: Spend) {
    this.#spend = spend;
    const unbounded = { itemsMax: Number.POSITIVE_INFINITY, queuedMax: Number.POSITIVE_INFINITY };
    this.#waiting = new RequestBatch({ ...unbounded, bytesMax: most });
  }

  get isAsking(): boolean {
    return this.#isAsking;
  }

  spend(amount: number, waits: boolean): Promise<Spent> {
    return new Promise((resolve, reject) => {
      const caller = { amount, waits, isAnswered: false, resolve, reject };
      this.#waiting.add(caller, amount, WHENEVER);
      if (waits) this.#patient.add(caller);
      if (!this.#isAsking) void this.#ask();
    });
  }

  async #ask(): Promise<void> {
    this.#isAsking = true;
    // Those who are called back together ask again together.
    await undefined;
    for (let next = this.#waiting.take(WHENEVER); next !== undefined; next = this.#waiting.take(WHENEVER)) {
      await this.#serve(next);
      this.#waiting.answered();
    }
    this.#isAsking = false;
  }

  async #serve(given: readonly Caller[]): Promise<void> {
    const callers = given.filter(({ isAnswered }) => !isAnswered);
    if (callers.length === 0) return;
    let spent: Spent;
    try {
      spent = await this.#spend(
        callers.reduce((sum, { amount }) => sum + amount, 0),
        callers.length > 1,
      );
    } catch (error) {
      for (const caller of callers) this.#answered(caller).reject(error);
      // They have waited for the same silence.
      if ((error as { code?: unknown }).code === 'timed-out')
        for (const caller of this.#waiting.clear()) this.#answered(caller).reject(error);
      return;
    }
    if (spent.waitMs === 0 || callers.length === 1) {
      for (const caller of callers) this.#answered(caller).resolve(spent);
      const { amount, waits } = callers[0]!;
      // Together, or who comes while they are asked for one by one would stand in line before them.
      if (spent.waitMs > 0 && waits)
        for (const other of this.#patient) if (other.amount === amount) this.#answered(other).resolve(spent);
      return;
    }
    const half = Math.ceil(callers.length / 2);
    await this.#serve(callers.slice(0, half));
    await this.#serve(callers.slice(half));
  }

  #answered(caller: Caller): Caller {
    caller.isAnswered = true;
    this.#patient.delete(caller);
    return caller;
  }
}

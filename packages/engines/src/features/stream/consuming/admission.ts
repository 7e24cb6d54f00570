/**
 * Asks the process's `Suspects` whether a consumer may claim a partition. A claim that expires counts as a crash, so
 * the consumer isolates an event's last attempt before it makes the claim, and until it has stored the outcome.
 */
import type { IsolatedTurn, Suspects } from '../../../runtime/handlers/suspects.ts';

/** An event is poisoned after this many crashes. From the third on, it was the only event of its batch. */
export const CRASHES_MAX = 5;

/**
 * The result of `admit` if the batch has nothing to release: it runs no handler, or `afterRound` ends its isolation.
 */
const ADMITTED: Disposable = { [Symbol.dispose]() {} };

export class Admission implements Disposable {
  readonly #suspects: Suspects;
  readonly #startRound: () => void;
  #isolated: { readonly partition: number; readonly turn: IsolatedTurn } | undefined;
  #wasReady = false;

  /** @param startRound Called when a claim that was refused may succeed. */
  constructor(suspects: Suspects, startRound: () => void) {
    this.#suspects = suspects;
    this.#startRound = startRound;
  }

  /** Returns undefined if the partition must not be claimed yet. Dispose of the result when the batch has ended. */
  admit(partition: number, crashes: number, ttlMs: number): Disposable | undefined {
    if (crashes >= CRASHES_MAX) return ADMITTED;
    if (crashes < CRASHES_MAX - 1) return this.#suspects.tryEnter(crashes, ttlMs, this.#startRound);
    if (this.#isolated?.partition !== partition) {
      const turn = this.#suspects.tryIsolate(crashes, 0, this.#startRound);
      if (turn === undefined) return undefined;
      this.#isolated = { partition, turn };
      this.#wasReady = turn.isolation.isReady;
      if (!this.#wasReady) void turn.isolation.ready.then(this.#startRound);
    }
    return this.#isolated.turn.isolation.isReady ? ADMITTED : undefined;
  }

  beforeRound(): void {
    this.#wasReady = this.#isolated?.turn.isolation.isReady === true;
  }

  /** Ends the isolation if its outcome is stored, or if the round could have claimed its partition and has not. */
  afterRound(held: ReadonlyMap<number, unknown>): void {
    if (this.#isolated !== undefined && this.#wasReady && !held.has(this.#isolated.partition)) this[Symbol.dispose]();
  }

  [Symbol.dispose](): void {
    const turn = this.#isolated?.turn;
    this.#isolated = undefined;
    turn?.[Symbol.dispose]();
  }
}

/**
 * Asks the process's `Suspects` whether a consumer may claim a partition whose events may be crashing the process. An
 * event's last attempt runs in isolation. The isolation begins before the claim, because a claim that expired while
 * waiting would count as a crash. It ends when the attempt's outcome is stored.
 */
import type { IsolatedTurn, Suspects } from '../../../runtime/handlers/suspects.ts';

/**
 * After this many crashes, an event is no longer delivered, and the option `whenPoisoned` applies. Events are delivered
 * one at a time after the second crash, so the later crashes identify the event.
 */
export const CRASHES_MAX = 5;

/**
 * A permission from `admit` whose disposal does nothing. It is for a batch that calls no handler because it has reached
 * `CRASHES_MAX`, and for a batch that runs in isolation, because `afterRound` ends the isolation.
 */
const ADMITTED: Disposable = { [Symbol.dispose]() {} };

export class Admission implements Disposable {
  readonly #suspects: Suspects;
  readonly #startRound: () => void;
  #isolated: { readonly partition: number; readonly turn: IsolatedTurn } | undefined;
  #wasReady = false;

  /** @param startRound Called when `admit` may now allow a claim that it has refused. */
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

  /**
   * Lets the process start other work again once the isolated partition has no batch in `held`. That means that the
   * batch's outcome is stored, or that the round did not claim the partition. If other work was still running when the
   * round began, the round could not claim it, so the isolation continues.
   */
  afterRound(held: ReadonlyMap<number, unknown>): void {
    if (this.#isolated !== undefined && this.#wasReady && !held.has(this.#isolated.partition)) this[Symbol.dispose]();
  }

  [Symbol.dispose](): void {
    const turn = this.#isolated?.turn;
    this.#isolated = undefined;
    turn?.[Symbol.dispose]();
  }
}

/** The calls that were cancelled before they were made. They have no entries, and reject one at a time. */
import type { WorkflowEffect } from './effects.ts';
import { NONE } from './none.ts';

/** Cancelled code that has caught this many rejections, one after the other, gets no more. */
const ROUNDS_MAX = 10_000;

export class Rejections<E> {
  #later: WorkflowEffect<E>[] = [];
  /** The rest of the current round. The last goes first. */
  #round: WorkflowEffect<E>[] = [];
  #rounds = 0;

  /** Whether the function has caught too many. */
  get areExhausted(): boolean {
    return this.#rounds > ROUNDS_MAX;
  }

  add(effect: WorkflowEffect<E>): void {
    this.#later.push(effect);
  }

  /** Begins the count again, because the run has made progress. */
  reset(): void {
    this.#rounds = 0;
  }

  /** Returns the next one, if any. */
  take(): readonly WorkflowEffect<E>[] {
    if (this.#round.length === 0 && this.#later.length > 0) {
      if (++this.#rounds <= ROUNDS_MAX) this.#round = this.#later.reverse();
      this.#later = [];
    }
    return this.#round.length === 0 ? NONE : this.#round.splice(-1);
  }
}

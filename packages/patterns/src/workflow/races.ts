/**
 * The rules for races that the driver cannot see. It knows which calls have lost against other calls, but nothing about
 * an async function that has lost. A receive in such a function still seems to be awaited.
 *
 * 1. Of the receives with one name, the inbox gives the signal to that of the latest turn.
 * 2. A sleep that is the only call in a combinator is a deadline for async functions. If the function goes on when it
 *    ends, the receives that have begun since its turn may have lost. They take no signal while the function waits for
 *    later calls. If the run would then rest with such a signal, it is stuck instead.
 */
import { type Call, isAwaited, takesSignal } from './call.ts';
import type { Calls } from './calls.ts';
import { describeWorkflowCall } from './journal.ts';

export const describeLoser = <E>({ id }: Call<E>): string =>
  `${describeWorkflowCall(id)} would take a signal, but may belong to an async function that has lost a race against a sleep: use wf.race(), which cancels its losers`;

export class UnseenRaces<E> {
  readonly #calls: Calls<E>;
  /** The receives that may have lost, each with the number of calls that had been made by then. */
  readonly #losers = new Map<Call<E>, number>();
  /** The deadline whose end the function is reacting to. */
  #passed: { readonly turn: number; readonly count: number } | undefined;

  constructor(calls: Calls<E>) {
    this.#calls = calls;
  }

  /** The receives that are paused, because they may have lost. */
  get paused(): Call<E>[] {
    return [...this.#losers.keys()].filter(({ isPaused, cancellation }) => isPaused && cancellation === undefined);
  }

  /** Call this when the function gets the result of a call. */
  delivered({ isDeadline, turn }: Call<E>): void {
    if (isDeadline) this.#passed = { turn, count: this.#calls.count };
  }

  /** The function has returned without these calls although it had used them, so they have lost some race. */
  returned(): void {
    for (const call of this.#calls.open.values())
      call.hasLost ||= call.usedInTurn !== undefined && call.cancellation === undefined && call.isCleanup !== true;
  }

  /** Call this after each turn. */
  review(): void {
    const { open, count } = this.#calls;
    const passed = this.#passed;
    this.#passed = undefined;
    if (passed !== undefined && count > passed.count)
      for (const call of open.values())
        if (takesSignal(call.id) && !call.hasLost && call.turn >= passed.turn && call.sequence < passed.count)
          this.#losers.set(call, passed.count);
    if (this.#losers.size === 0) return;
    const awaited = [...open.values()].filter((call) => !call.hasLost && call.cancellation === undefined);
    const latest = awaited.at(-1)?.sequence ?? -1;
    const latestDeadline = awaited.findLast(({ isDeadline }) => isDeadline)?.sequence ?? -1;
    for (const [call, since] of this.#losers) {
      if (call.phase === 'over') this.#losers.delete(call);
      // A new deadline means that its function may be in a race again.
      else if (call.isPaused !== (latest >= since && latestDeadline < since)) {
        call.isPaused = !call.isPaused;
        this.#calls.review(call);
      }
    }
  }

  /** Returns an earlier receive that `call` takes a signal from, although nothing shows that it has lost. */
  overtakenBy({ id, sequence }: Call<E>): Call<E> | undefined {
    return this.#calls.open
      .values()
      .filter((call) => takesSignal(id) && takesSignal(call.id) && call.id.name === id.name && call.sequence < sequence)
      .find((call) => isAwaited(call) && call.cancellation === undefined && !this.#losers.has(call));
  }
}

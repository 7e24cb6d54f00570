/**
 * The rules for races that the driver cannot see. It knows which calls have lost against other calls, but nothing about
 * an async function that has lost. A receive in such a function still seems to be awaited.
 *
 * 1. Of the receives with one name, the inbox gives the signal to that of the latest turn.
 * 2. A sleep that is the only call in a combinator is a deadline for async functions. If the function goes on when it
 *    ends, the calls that have begun since its turn may have lost, and so may those that follow from them. Such a
 *    receive takes no signal while the function waits for other, later calls. If the run would then rest with that
 *    signal, it is stuck instead.
 */
import { type Call, isAwaited, takesSignal } from './call.ts';
import type { Calls } from './calls.ts';
import { describeWorkflowCall } from './journal.ts';

export const describeLoser = <E>({ id }: Call<E>): string =>
  `${describeWorkflowCall(id)} would take a signal, but may belong to an async function that has lost a race against a sleep: use wf.race(), which cancels its losers, and redrive the run. If the loser has made calls since it lost, pass the first call of the race as fromStep`;

export class UnseenRaces<E> {
  readonly #calls: Calls<E>;
  /** The calls that may have lost, each with the number of calls that had been made by then. */
  readonly #lostAt = new WeakMap<Call<E>, number>();
  /** The receives among them. */
  readonly #losers = new Set<Call<E>>();
  /** The call whose outcome the function is reacting to, and the number of calls before that. */
  #cause: { readonly call: Call<E>; readonly count: number } | undefined;

  constructor(calls: Calls<E>) {
    this.#calls = calls;
  }

  /** The receives that are paused, because they may have lost. */
  get paused(): Call<E>[] {
    return [...this.#losers].filter(({ isPaused, cancellation }) => isPaused && cancellation === undefined);
  }

  /** Call this when the function gets the outcome of a call. */
  delivered(call: Call<E>): void {
    this.#cause = { call, count: this.#calls.count };
  }

  /** Call this for each new call. */
  made(call: Call<E>): void {
    if (this.#cause === undefined) return;
    const { call: cause, count } = this.#cause;
    if (!cause.isDeadline) this.#mark(call, this.#lostAt.get(cause));
    else if (call.sequence === count)
      for (const other of this.#calls.open.values())
        if (other !== call && !other.hasLost && other.turn >= cause.turn) this.#mark(other, count);
  }

  /** The function has returned without these calls although it had used them, so they have lost some race. */
  returned(): void {
    for (const call of this.#calls.open.values())
      call.hasLost ||= call.usedInTurn !== undefined && call.cancellation === undefined && call.isCleanup !== true;
  }

  /** Call this after each turn. */
  review(): void {
    this.#cause = undefined;
    if (this.#losers.size === 0) return;
    const awaited = [...this.#calls.open.values()].filter((call) => !call.hasLost && call.cancellation === undefined);
    const latest = awaited.findLast((call) => !this.#lostAt.has(call))?.sequence ?? -1;
    const latestDeadline = awaited.findLast(({ isDeadline }) => isDeadline)?.sequence ?? -1;
    for (const call of this.#losers) {
      const since = this.#lostAt.get(call)!;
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

  #mark(call: Call<E>, lostAt: number | undefined): void {
    if (lostAt === undefined) return;
    this.#lostAt.set(call, lostAt);
    if (takesSignal(call.id)) this.#losers.add(call);
  }
}

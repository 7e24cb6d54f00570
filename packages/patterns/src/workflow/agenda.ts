/**
 * Puts what has happened to a run in order: messages, events of streams, deadlines and the ends of attempts. On a tie
 * they come in that order. One is released only when no earlier one can still turn up in the inbox or in a stream.
 */
import { type Call, isChild, isWait, receives, takesEvent, takesSignal } from './call.ts';
import type { WorkflowEffect } from './effects.ts';
import { EventWaits, type Match } from './event-waits.ts';
import { compareLetters, type Letter, WorkflowInbox } from './inbox.ts';
import type { WorkflowCallEntry, WorkflowCallId } from './journal.ts';
import { NONE } from './none.ts';
import { SortedList } from './sorted-list.ts';

interface Timer<E> {
  readonly kind: 'timer';
  readonly atMs: number;
  readonly call: Call<E>;
}

/** An attempt that has ended. One without an entry wants to write that itself. */
interface Attempt<E> {
  readonly kind: 'attempt';
  readonly atMs: number;
  readonly id: WorkflowCallId;
  readonly entry: WorkflowCallEntry<E> | undefined;
  readonly sequence: number;
}

interface Arrival<E> {
  readonly kind: 'message';
  readonly atMs: number;
  readonly letter: Letter<E>;
}

type Candidate<E> = Timer<E> | Attempt<E> | Match<E> | Arrival<E>;

export type AgendaEvent<E> = Timer<E> | Attempt<E> | Match<E> | (Arrival<E> & { readonly call: Call<E> });

const isSignal = <E>(event: Candidate<E>): boolean =>
  event.kind === 'message' && event.letter.message.kind === 'signal';

function isSuccess<E>(event: Candidate<E>): boolean {
  if (event.kind === 'attempt') return event.entry === undefined || event.entry.kind === 'done';
  const message = event.kind === 'message' ? event.letter.message : undefined;
  return message?.kind === 'result' && message.outcome.kind === 'done';
}

export class Agenda<E> {
  readonly inbox: WorkflowInbox<E> = new WorkflowInbox();
  readonly events: EventWaits<E> = new EventWaits();
  /** The inbox had no further messages at this time. */
  asOfMs: number = Number.NEGATIVE_INFINITY;
  /** When the run is cancelled, and with which error. */
  deadline: { readonly atMs: number; readonly error: E } | undefined;
  readonly #timers = new SortedList<Timer<E>>((a, b) => a.atMs - b.atMs || a.call.sequence - b.call.sequence);
  readonly #timerOf = new Map<Call<E>, Timer<E>>();
  /** By name, the receives whose timeout is paused, because a signal is waiting in case they are awaited again. */
  readonly #paused = new Map<string, Set<Call<E>>>();
  /** The calls that a cancellation would reject at once. */
  readonly #waits = new Set<Call<E>>();
  readonly #attempts = new SortedList<Attempt<E>>((a, b) => a.sequence - b.sequence);
  #attemptCount = 0;

  get hasAttempts(): boolean {
    return this.#attempts.first !== undefined;
  }

  /** When the inbox must be read for the next event to be released. */
  get untilMs(): number | undefined {
    const dueMs = Math.min(this.#timers.first?.atMs ?? Infinity, this.#attempts.first?.atMs ?? Infinity);
    const atMs = Math.min(dueMs, this.events.next?.atMs ?? Infinity, this.deadline?.atMs ?? Infinity);
    return atMs === Infinity ? undefined : atMs;
  }

  /** Starts or stops the timer of a call, and its wait for a message, after its state has changed. */
  update(call: Call<E>): void {
    const { id, phase } = call;
    if (takesSignal(id)) this.inbox.listen(call, call.cancellation === undefined && !call.hasLost && phase !== 'over');
    // A child may have ended before its call was recorded, if the worker that started it has crashed.
    else if (isChild(id)) this.inbox.listen(call, phase !== 'over');
    else if (takesEvent(id)) this.events.update(call);
    if (phase !== 'over' && (isWait(id) || call.untilMs !== undefined)) this.#waits.add(call);
    else this.#waits.delete(call);
    this.#resetTimer(call);
    if (!receives(id) || phase !== 'over') return;
    // It may have taken the signal for which others were paused.
    for (const paused of this.#paused.get(id.name) ?? []) this.#resetTimer(paused);
    this.#paused.delete(id.name);
  }

  addAttempt(id: WorkflowCallId, atMs: number, entry?: WorkflowCallEntry<E>): void {
    this.#attempts.add({ kind: 'attempt', atMs, id, entry, sequence: this.#attemptCount++ });
  }

  /** Returns the search that must come before `take()`, if streams may hold something that is earlier than the rest. */
  searchBefore(nowMs: number, cancel: Letter<E, 'cancel'> | undefined): readonly WorkflowEffect<E>[] {
    if (this.events.isEmpty) return NONE;
    const firstMs = Math.min(this.#earliest(nowMs)?.atMs ?? Infinity, cancel?.message.atMs ?? Infinity);
    const atMs = firstMs === Infinity ? -Infinity : firstMs;
    return this.events.areKnownAt(atMs) ? NONE : this.events.search(atMs);
  }

  /** Turns the deadline into a cancellation, once all earlier messages are known. */
  checkDeadline(): void {
    if (this.deadline === undefined || this.deadline.atMs > this.asOfMs) return;
    const { atMs, error } = this.deadline;
    const message = { kind: 'cancel', id: 'deadline', error, atMs } as const;
    const { inbox } = this;
    if (inbox.cancellation === undefined || atMs < inbox.cancellation.orderMs)
      inbox.cancellation = { message, position: Number.MAX_SAFE_INTEGER, orderMs: atMs };
    this.deadline = undefined;
  }

  /**
   * Removes and returns the next events that can be recorded together, because the function's reaction to one cannot
   * come between them. Returns undefined if the next event must wait for a read of the inbox, or for a write.
   *
   * @param cancel A cancellation that has not taken effect. Only earlier events are returned.
   */
  take(nowMs: number, cancel: Letter<E, 'cancel'> | undefined): readonly AgendaEvent<E>[] | undefined {
    let events: AgendaEvent<E>[] | undefined;
    for (let event = this.#earliest(nowMs); event !== undefined; event = this.#earliest(nowMs)) {
      if (cancel !== undefined && !this.#precedes(event, cancel)) break;
      if (!this.#isCertain(event)) return events;
      if (events !== undefined && !this.#mayFollow(event, events[0]!)) break;
      if (events === undefined) events = [this.#remove(event)];
      else events.push(this.#remove(event));
      if (this.#isSolitary(event)) break;
    }
    return events ?? NONE;
  }

  #earliest(nowMs: number): Candidate<E> | undefined {
    const letter = this.inbox.next;
    const timer = this.#firstTimer();
    const attempt = this.#attempts.first;
    let event: Candidate<E> | undefined = letter && { kind: 'message', atMs: letter.message.atMs, letter };
    const match = this.events.next;
    if (match !== undefined && (event === undefined || match.atMs < event.atMs)) event = match;
    const isDue = timer !== undefined && timer.atMs <= Math.max(nowMs, this.asOfMs);
    if (isDue && (event === undefined || timer.atMs < event.atMs)) event = timer;
    return attempt !== undefined && (event === undefined || attempt.atMs < event.atMs) ? attempt : event;
  }

  /**
   * A receive that nothing awaits takes no signal. It must not time out either while one that came in time is unread.
   */
  #firstTimer(): Timer<E> | undefined {
    for (;;) {
      const timer = this.#timers.first;
      if (timer === undefined || !timer.call.hasLost || !receives(timer.call.id)) return timer;
      const { name } = timer.call.id;
      const first = takesEvent(timer.call.id)
        ? this.events.matchOf(timer.call)
        : this.inbox.firstSignalOf(name)?.message;
      if ((first?.atMs ?? Infinity) > timer.atMs) return timer;
      this.#stopTimer(timer.call);
      this.#paused.set(name, (this.#paused.get(name) ?? new Set<Call<E>>()).add(timer.call));
    }
  }

  #precedes(event: Candidate<E>, cancel: Letter<E, 'cancel'>): boolean {
    return event.kind === 'message' ? compareLetters(event.letter, cancel) < 0 : event.atMs < cancel.message.atMs;
  }

  /**
   * A successful step needs no read while nothing else waits, because not even a cancellation would change its result.
   */
  #isCertain(event: Candidate<E>): boolean {
    if (!this.events.areKnownAt(event.atMs)) return false;
    // The result of a child that is being started must follow the entry of that start.
    if (event.kind === 'message') return isSignal(event) || this.inbox.addresseeOf(event.letter).phase !== 'busy';
    if (event.atMs <= this.asOfMs) return true;
    return event.kind === 'attempt' && isSuccess(event) && this.inbox.listeners === 0 && this.#waits.size === 0;
  }

  /**
   * A signal would be lost if an event beside it ended the wait of its receive. A retry or a commit starts work that
   * such an event may cancel.
   */
  #isSolitary(event: Candidate<E>): boolean {
    if (event.kind === 'timer') return !isWait(event.call.id);
    return event.kind === 'attempt' ? event.entry === undefined : event.kind === 'event' || isSignal(event);
  }

  /**
   * After the first event, the function may ask for a signal that is older than this one. It may also cancel the call
   * of this one, which changes every outcome except a success, or a wait, whose rejection would come first.
   */
  #mayFollow(event: Candidate<E>, first: Candidate<E>): boolean {
    if (this.#isSolitary(event) || event.atMs >= (this.inbox.firstSignal?.message.atMs ?? Infinity)) return false;
    return event.atMs <= first.atMs || (isSuccess(event) && this.#waits.size === 0);
  }

  #remove(event: Candidate<E>): AgendaEvent<E> {
    if (event.kind === 'message') {
      const call = this.inbox.take(event.letter);
      this.#stopTimer(call);
      return { ...event, call };
    }
    if (event.kind === 'attempt') this.#attempts.delete(event);
    else {
      this.#stopTimer(event.call);
      if (takesSignal(event.call.id)) this.inbox.listen(event.call, false);
      else if (takesEvent(event.call.id)) this.events.remove(event.call);
    }
    return event;
  }

  #resetTimer(call: Call<E>): void {
    this.#stopTimer(call);
    if (call.cancellation !== undefined || call.untilMs === undefined) return;
    const timer = { kind: 'timer', atMs: call.untilMs, call } as const;
    this.#timerOf.set(call, timer);
    this.#timers.add(timer);
  }

  #stopTimer(call: Call<E>): void {
    const timer = this.#timerOf.get(call);
    if (timer === undefined) return;
    this.#timerOf.delete(call);
    this.#timers.delete(timer);
  }
}

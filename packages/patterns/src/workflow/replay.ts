/**
 * Durable execution: runs an ordinary async function so that it can continue in another process. The function starts
 * from the top each time, and a journal answers the calls that have already ended.
 *
 * 1. An outcome reaches the function only from a durable entry, in the order of the journal, and one at a time. The
 *    driver lets the function run until it is blocked before it asks for the next. A first run and a replay therefore
 *    see the same sequence, and `Promise.race` has the same winner in both.
 * 2. Nothing starts while a durable entry is undelivered. An entry for a call that the function has not made stops the
 *    run, so changed code cannot extend a history that it does not match.
 * 3. Entries follow the order in which their events happened, however late a worker learns of them.
 * 4. When only waits remain, the driver may drop the function. No error is thrown into it, so none can be swallowed.
 * 5. A cancellation, and the end of the function, cancel all calls except those that clean up, and reject later ones. A
 *    cancelled step or child settles only when it has ended.
 * 6. After a failure or a cancellation, and once all calls have ended, they are compensated in reverse order.
 *
 * The driver must write entries in the order in which it gets them, and must be the journal's only writer.
 */
import { assert } from '../base/index.ts';
import { Agenda } from './agenda.ts';
import { isChild, isNeededWork, isWait } from './call.ts';
import { Calls } from './calls.ts';
import type { WorkflowDefect, WorkflowEffect, WorkflowProgress } from './effects.ts';
import { Ending, FOREIGN_AWAIT } from './ending.ts';
import { EntryApplier } from './entry-applier.ts';
import type { EventWaits } from './event-waits.ts';
import type { Letter } from './inbox.ts';
import {
  describeWorkflowCall,
  startOf,
  type WorkflowCall,
  type WorkflowCallEntry,
  type WorkflowCallId,
  type WorkflowCauses,
  type WorkflowEntry,
  type WorkflowMessage,
  type WorkflowOutcome,
} from './journal.ts';
import { NONE } from './none.ts';
import { UnseenRaces } from './races.ts';
import { Rejections } from './rejections.ts';

/** The entries at which the function can continue. */
const TIMED: readonly string[] = ['done', 'failed', 'abandoned', 'cancelling', 'cancelled'];

const recordOf = <E>(entry: WorkflowEntry<E>): WorkflowEffect<E> => ({ kind: 'record', entry });

const cancelling = <E>({ message }: Letter<E, 'cancel'>, atMs: number): WorkflowEffect<E>[] => [
  recordOf({ kind: 'cancelling', error: message.error, atMs }),
];

/**
 * The state of a workflow run, from the start of its function until it finishes or is dropped. `E` is the stored form
 * of an error. Times are milliseconds on a clock that all processes share.
 */
export class WorkflowReplay<E = unknown> {
  /** Set this if others act on the result before the run has finished. A return then always gets an entry. */
  recordsReturn = false;
  /** If set, the run is stuck with this advice where a receive would get a signal ahead of an earlier one. */
  orderAdvice: string | undefined;
  /** Whether the function has seen all entries that were written before it was started. */
  hasCaughtUp = false;
  /** Whether the function's next turn follows from an entry that was recorded earlier. See {@link markEarlier}. */
  isRepeating = false;
  #entries: WorkflowEntry<E>[] = [];
  /** The index of the next of those entries to apply. */
  #index = 0;
  /** How many of the entries that remain to be applied were recorded under an earlier claim. */
  #earlier = 0;
  readonly #agenda = new Agenda<E>();
  readonly #calls = new Calls<E>(this.#agenda);
  /** Numbers the outcomes, and relates each call to them. */
  readonly order: Readonly<Pick<Calls<E>, 'ended' | 'stamp' | 'get'>> = this.#calls;
  /** Takes the results of searches for events. */
  readonly events: Pick<EventWaits<E>, 'searched' | 'doubt'> = this.#agenda.events;
  readonly #rejections = new Rejections<E>();
  readonly #races = new UnseenRaces<E>(this.#calls, this.#agenda.inbox);
  /** Takes the driver's reports on races whose members are not all calls. */
  readonly races: Pick<UnseenRaces<E>, 'addRacer' | 'calledBack' | 'restarts'> = this.#races;
  readonly #ending = new Ending<E>(this.#calls);
  readonly #applier = new EntryApplier<E>(this.#agenda, this.#calls, this.#races, this.#rejections, this.#ending);
  readonly #patches = this.#applier.patches;
  /** The time of the latest outcome or cancellation, or else that of the start, once it has been asked for. */
  #timeMs: number | undefined;
  /** Set while the function has used the time of its start, and no entry has it yet. */
  #needsBegun = false;

  /** Whether a durable entry has not been applied yet. */
  get isReplaying(): boolean {
    return this.#index < this.#entries.length;
  }

  /** Whether an attempt has ended whose entry has not been returned by `next()` yet. */
  get hasAttempts(): boolean {
    return this.#agenda.hasAttempts;
  }

  /** Whether a child has been called and has not ended. */
  get hasChildren(): boolean {
    return this.#calls.children > 0;
  }

  /** How the function has ended, if it has. */
  get end(): WorkflowOutcome<E> | undefined {
    return this.#ending.outcome;
  }

  /** The children that have been started and have not reported an outcome. */
  get children(): { readonly call: WorkflowCallId; readonly workflow: string }[] {
    const started = [...this.#calls.open.values()].filter(({ id, phase }) => isChild(id) && phase === 'waiting');
    return started.map(({ id, workflow }) => ({ call: id, workflow: workflow! }));
  }

  /** The positions in the inbox of the signals that have not been received, in the order in which they would be. */
  get unreadSignals(): number[] {
    return this.#agenda.inbox.unreadSignals;
  }

  /** Returns the time as the function sees it, which is the same in every replay. */
  time(nowMs: number): number {
    if (this.#timeMs !== undefined) return this.#timeMs;
    const first = this.#entries[this.#index];
    this.#needsBegun = first === undefined;
    this.#timeMs = first === undefined ? nowMs : startOf(first);
    return this.#timeMs;
  }

  /** Cancels the run with `error` at that time, as a message would. */
  setDeadline(atMs: number, error: E): void {
    this.#agenda.deadline = { atMs, error };
  }

  /** Whether a call has been made and has not ended. */
  isOpen(id: WorkflowCallId): boolean {
    return this.#calls.get(id) !== undefined;
  }

  /** Whether the run takes the code behind a patch. It does unless the journal shows that it has gone on without. */
  patched(name: string): boolean {
    const isLater = (entry: WorkflowEntry<E>): boolean =>
      'call' in entry ? !this.#calls.wasMade(entry.call) : entry.kind === 'returned' || entry.kind === 'aborted';
    return this.#patches.ask(name) ?? this.#patches.decide(name, !this.#entries.slice(this.#index).some(isLater));
  }

  /** Whether the run has taken the code behind a patch, at any place in its journal. */
  hasPatch(name: string): boolean {
    return this.#patches.ask(name) === true;
  }

  /** Adds durable entries: first those of earlier activations, then each one as it is written. */
  recorded(entries: readonly WorkflowEntry<E>[]): void {
    for (const entry of entries) this.#patches.add(entry);
    if (this.isReplaying) for (const entry of entries) this.#entries.push(entry);
    else this.#entries = entries.slice();
  }

  /** Reports that another execution of the function has recorded the entries that have not been applied yet. */
  markEarlier(): void {
    this.#earlier = this.#entries.length - this.#index;
    this.isRepeating = this.#earlier > 0;
  }

  /** Keeps the signal at this position of the inbox from being received, because a redrive has withheld it. */
  withhold(position: number): void {
    this.#agenda.inbox.consume(position);
  }

  /** Adds the next messages of the inbox, if any. It had no others at `asOfMs`. */
  received(messages: readonly WorkflowMessage<E>[], asOfMs: number): void {
    assert(!Number.isNaN(asOfMs), 'asOfMs must be a number');
    for (const message of messages) this.#agenda.inbox.add(message);
    this.#agenda.asOfMs = Math.max(this.#agenda.asOfMs, asOfMs);
  }

  /** Reports the end of an attempt. Its entry comes back in a `record` effect, after those of earlier events. */
  attempted(entry: WorkflowCallEntry<E>): void {
    this.#agenda.addAttempt(entry.call, entry.atMs, entry);
  }

  /** Reports that an attempt wants to append its own entry, as a transaction does. It must await a `commit` effect. */
  committing(call: WorkflowCallId, atMs: number): void {
    this.#agenda.addAttempt(call, atMs);
  }

  /**
   * Reports that a limit has refused an attempt, which is requested again at `untilMs`. This needs no entry, because a
   * replay requests it immediately.
   *
   * @param isWakeable Whether `unblock()` ends the wait.
   */
  block(id: WorkflowCallId, untilMs: number, isWakeable: boolean): void {
    const call = this.#calls.get(id)!;
    this.#calls.move(call, 'waiting', untilMs);
    if (isWakeable) this.#calls.wakeable.add(call);
  }

  /** Ends the wait of one wakeable attempt, or of all. Returns false if there was none. */
  unblock(id?: WorkflowCallId): boolean {
    const { wakeable } = this.#calls;
    const calls = id === undefined ? [...wakeable] : [this.#calls.get(id)!].filter((call) => wakeable.has(call));
    for (const call of calls) this.#calls.move(call, 'new');
    return calls.length > 0;
  }

  /** Registers a call of the function, and returns its id. */
  call(call: WorkflowCall): WorkflowCallId {
    const { type, waitMs, endMs, isCleanup, isCancelled } = call;
    assert(
      waitMs === undefined ? type !== 'sleep' || endMs !== undefined : waitMs >= 0,
      'waitMs must be a number >= 0',
    );
    const id = this.#calls.nextId(call);
    const isFirstFormat = this.#ending.cancelled?.kind === 'cancelled';
    if (isFirstFormat && isCleanup !== true && (isWait(id) || isChild(id))) this.#ending.drop();
    if (this.#ending.isFrozen) return id;
    const isOver = this.#ending.outcome !== undefined || (this.#ending.cancelled !== undefined && !isFirstFormat);
    if (isCleanup !== true && (isOver || isCancelled === true))
      this.#rejections.add({ kind: 'reject', call: id, error: this.#ending.cancelled?.error });
    else this.#races.made(this.#calls.add(id, call));
    return id;
  }

  /** Cancels one call of the function, unless it has ended. */
  cancel(id: WorkflowCallId): void {
    const call = this.#calls.get(id);
    if (call !== undefined) this.#calls.cancel(call, undefined);
  }

  /** Reports whether the function has a use for the outcome of a call. A receive takes a signal only while it has. */
  setAwaited(id: WorkflowCallId, isAwaited: boolean): void {
    const call = this.#calls.get(id);
    if (call === undefined) return;
    call.hasLost = !isAwaited;
    this.#calls.review(call);
  }

  /** Reports that the function awaits the promise of a call, or passes it on, perhaps with a callback of its own. */
  used(id: WorkflowCallId, hasCallback: boolean): void {
    const call = this.#calls.get(id);
    if (call !== undefined) this.#races.used(call, hasCallback);
  }

  /**
   * Reports that the function has returned or thrown.
   *
   * @param defect If it has thrown, makes the run stuck instead of failing it, unless it is cancelled.
   */
  ended(outcome: WorkflowOutcome<E> & { readonly causes?: WorkflowCauses }, defect?: WorkflowDefect<E>): void {
    if (this.#ending.outcome !== undefined) return;
    this.#ending.outcome = outcome;
    this.#ending.outcomeDefect = outcome.kind === 'done' ? this.#unawaited() : defect;
    this.#races.ended(outcome.kind === 'done');
    this.#ending.cancelAll();
  }

  /**
   * Returns the defect of a function that returns in the turn in which it has asked for work, which would never run.
   */
  #unawaited(): WorkflowDefect<E> | undefined {
    if (this.#calls.open.size === 0) return undefined;
    const call = this.#calls.open.values().find((each) => each.turn === this.#calls.turn && isNeededWork(each));
    if (call === undefined) return undefined;
    const why = `the function has returned without awaiting ${describeWorkflowCall(call.id)}, which would never run: await it. In place of forEach(async …), use a loop or Promise.all`;
    return { why };
  }

  /** Reports that the function cannot continue. The run is stuck, unless it is cancelled afterwards. */
  broke(defect: WorkflowDefect<E>): void {
    if (this.#ending.isFrozen) return;
    this.#ending.defect = defect;
    this.#ending.isFrozen = true;
  }

  /**
   * Call this whenever the function is blocked, which is when no promise callback is left to run, and no entry is being
   * written.
   */
  next(nowMs: number): WorkflowProgress<E> {
    assert(Number.isFinite(nowMs), 'nowMs must be a finite number');
    this.#calls.turn++;
    this.#races.review();
    let effects = this.#ending.isFrozen ? NONE : this.#rejections.take();
    while (effects.length === 0 && this.isReplaying && this.#ending.stuck === undefined)
      effects = this.#applier.apply(this.#shift());
    if (effects.length === 0 && this.#ending.stuck === undefined) effects = this.#decide(nowMs);
    return effects.length > 0 ? { kind: 'effects', effects } : this.#rest();
  }

  #shift(): WorkflowEntry<E> {
    const entry = this.#entries[this.#index++]!;
    this.isRepeating = this.#earlier > 0;
    if (this.isRepeating) this.#earlier--;
    this.#timeMs ??= startOf(entry);
    if (TIMED.includes(entry.kind)) this.#timeMs = Math.max(this.#timeMs, entry.atMs);
    if (!this.isReplaying) {
      this.#entries = [];
      this.#index = 0;
    }
    return entry;
  }

  /** Decides what happens next, once the function has seen the whole journal. */
  #decide(nowMs: number): readonly WorkflowEffect<E>[] {
    this.hasCaughtUp = true;
    if (this.#needsBegun) {
      this.#needsBegun = false;
      return [{ kind: 'record', entry: { kind: 'begun', atMs: this.#timeMs! } }];
    }
    const patches = this.#patches.takeEntries<E>(nowMs);
    if (patches.length > 0) return patches.map(recordOf);
    this.#agenda.checkDeadline();
    const calls = this.#calls;
    const isOpen = this.#ending.cancelled === undefined && this.#ending.closed === undefined;
    const cancel = isOpen ? this.#agenda.inbox.cancellation : undefined;
    const defect = this.#ending.defect ?? (isOpen ? this.#ending.outcomeDefect : undefined);
    if (cancel !== undefined) {
      if (defect !== undefined || this.#applier.applied === 0 || cancel.message.atMs <= this.#applier.steppedAtMs)
        return cancelling(cancel, nowMs);
    }
    this.#ending.stuck = defect;
    if (defect !== undefined) return NONE;
    if (this.#ending.cancelled !== undefined && this.#rejections.areExhausted && calls.areIdle) this.#ending.drop();
    const doubt = this.#races.check(
      this.#ending.outcome !== undefined,
      (cancel ?? this.#ending.cancelled) !== undefined,
    );
    if (typeof doubt === 'string') return this.#stop({ why: doubt });
    if (doubt !== undefined) return [{ kind: 'record', entry: { ...doubt, atMs: nowMs } }];
    const transition = this.#reportedDefect(nowMs) ?? this.#closing(nowMs);
    if (transition !== undefined) return [{ kind: 'record', entry: transition }];
    // A wait that was meant to clean up, but has lost a race, must not keep the run open.
    if (this.#ending.closed !== undefined && calls.areIdle) this.#ending.cancelAll(true);
    // The function reacts to these before any event, so that no signal goes to a receive that it is about to give up.
    const stops = calls.stop(nowMs, this.#ending.closed?.kind === 'returned');
    if (stops.length > 0) return stops;
    if (this.#ending.closed?.kind === 'aborted' && calls.open.size === 0) calls.nextCompensation();
    const search = this.#agenda.searchBefore(nowMs, cancel);
    return search.length > 0 ? search : this.#release(nowMs, cancel);
  }

  /** Returns the effects that start the new calls, and record the next events of the agenda or the cancellation. */
  #release(nowMs: number, cancel: Letter<E, 'cancel'> | undefined): readonly WorkflowEffect<E>[] {
    const calls = this.#calls;
    const events = this.#agenda.take(nowMs, cancel);
    const broken = events?.[0]?.kind === 'event' && events[0].match.defect !== undefined ? events[0] : undefined;
    if (broken !== undefined && cancel !== undefined) return cancelling(cancel, nowMs);
    if (broken !== undefined && broken.call.phase !== 'new') return this.#stop(broken.match.defect!);
    if (broken !== undefined) return [calls.effectOf(broken, nowMs)!];
    const earlier = this.orderAdvice && events?.[0]?.kind === 'message' && this.#races.overtakenBy(events[0].call);
    if (earlier) return this.#stop({ why: `${earlier} and a later receive wait for one signal: ${this.orderAdvice}` });
    const records = calls.effectsOf(events ?? NONE, nowMs);
    if (cancel === undefined) {
      const starts = calls.start(nowMs);
      if (starts.length > 0) return records.length > 0 ? starts.concat(records) : starts;
      return records.length > 0 || events === undefined ? records : this.#agenda.events.search();
    }
    if (events === undefined || records.length > 0 || this.#ending.outcome !== undefined) return records;
    return events.length > 0 ? this.#decide(nowMs) : cancelling(cancel, nowMs);
  }

  #stop(defect: WorkflowDefect<E>): [] {
    this.#ending.stuck = defect;
    return [];
  }

  #reportedDefect(nowMs: number): WorkflowEntry<E> | undefined {
    const { defect, cancellation } = this.#agenda.inbox;
    if (defect === undefined || cancellation !== undefined) return undefined;
    this.#ending.stuck = { why: defect.message.why, error: defect.message.error };
    return { kind: 'stuck', message: defect.position, atMs: nowMs };
  }

  /** Returns the entry that confirms the end of the function, if it needs one. */
  #closing(nowMs: number): WorkflowEntry<E> | undefined {
    if (this.#ending.outcome === undefined || this.#ending.closed !== undefined) return undefined;
    const failure = this.#ending.failure;
    if (failure !== undefined) return { ...failure, kind: 'aborted', atMs: nowMs };
    return this.recordsReturn || this.#calls.open.size > 0 ? { kind: 'returned', atMs: nowMs } : undefined;
  }

  #rest(): WorkflowProgress<E> {
    if (this.#ending.stuck !== undefined) return { kind: 'stuck', ...this.#ending.stuck };
    const { untilMs } = this.#agenda;
    if (this.#calls.open.size > 0) return { kind: this.#calls.busy > 0 ? 'busy' : 'waiting', untilMs };
    if (this.#ending.outcome === undefined) return { kind: 'stuck', why: `the function ${FOREIGN_AWAIT}` };
    if (this.#ending.closed?.kind !== 'aborted')
      return { kind: 'finished', outcome: this.#ending.outcome, isCancelled: false };
    const outcome = { kind: 'failed', error: this.#ending.closed.error } as const;
    return { kind: 'finished', outcome, isCancelled: this.#ending.cancelled !== undefined };
  }
}

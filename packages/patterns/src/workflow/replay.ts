/**
 * Durable execution: runs an ordinary async function so that it can continue in another process. The function starts
 * from the top each time, and a journal answers the calls that have already ended.
 *
 * 1. An outcome reaches the function only from a durable entry, in the order of the journal, and one at a time. The
 *    driver lets the function run until it is blocked before it asks for the next. A first run and a replay therefore
 *    see the same sequence, and `Promise.race` has the same winner in both.
 * 2. Nothing starts while a durable entry is undelivered. An entry for a call that the function has not made stops the
 *    run, so changed code cannot extend a history that it does not match.
 * 3. Every outcome of a wait is an entry, including a timeout. A timer fires only on an inbox that was read after its
 *    deadline, so a message that was acknowledged in time wins.
 * 4. When only waits remain, the driver may drop the function. No error is thrown into it, so none can be swallowed.
 * 5. After a failure or a cancellation, running steps and children end first. Then the calls are compensated one at a
 *    time, in reverse order.
 *
 * The driver must write entries in the order in which it gets them, and must be the journal's only writer.
 */
import { assert } from '../base/index.ts';
import { DeadlineHeap } from '../leases/deadline-heap.ts';
import { WorkflowInbox } from './inbox.ts';
import {
  describeWorkflowCall,
  type WorkflowCall,
  type WorkflowCallEntry,
  type WorkflowCallEvent,
  type WorkflowCallId,
  type WorkflowEntry,
  type WorkflowMessage,
  type WorkflowOutcome,
  workflowCallKey,
} from './journal.ts';

/** What the driver of a {@link WorkflowReplay} must do. */
export type WorkflowEffect<E = unknown> =
  /** Resolve or reject the promise of a call. */
  | { readonly kind: 'deliver'; readonly call: WorkflowCallId; readonly outcome: WorkflowOutcome<E> }
  /** Append the entry, and pass it to `recorded()`. */
  | { readonly kind: 'record'; readonly entry: WorkflowEntry<E> }
  /**
   * Run one attempt, and append a `done`, `failed` or `retry` entry for it. A compensation gets the `result` of its
   * call, if that has one. `isAnnounced` is set if the attempt already has a `running` entry.
   */
  | {
      readonly kind: 'run';
      readonly call: WorkflowCallId;
      readonly attempt: number;
      readonly result?: unknown;
      readonly isAnnounced?: true;
    }
  /** Ask a running attempt to stop. It still needs its entry. */
  | { readonly kind: 'interrupt'; readonly call: WorkflowCallId; readonly error: E }
  /** Start the child unless it exists, and then append a `waiting` entry for it. */
  | { readonly kind: 'spawn'; readonly call: WorkflowCallId; readonly workflow: string }
  /** Cancel the child, if it exists. */
  | { readonly kind: 'cancel'; readonly call: WorkflowCallId; readonly workflow: string };

/** What a {@link WorkflowReplay} needs next. */
export type WorkflowProgress<E = unknown> =
  /** Perform the effects, let the function run until it is blocked, and call `next()` again. */
  | { readonly kind: 'effects'; readonly effects: readonly WorkflowEffect<E>[] }
  /**
   * Call `next()` after another input. At `untilMs`, that must be a fresh read of the inbox. A `waiting` run has
   * nothing in flight, and may be dropped from memory.
   */
  | { readonly kind: 'busy' | 'waiting'; readonly untilMs: number | undefined }
  | { readonly kind: 'finished'; readonly outcome: WorkflowOutcome<E>; readonly isCancelled: boolean }
  /** The run cannot continue with this code. `error` is that of a compensation that has used up its attempts. */
  | { readonly kind: 'stuck'; readonly why: string; readonly error?: E };

interface Call {
  readonly id: WorkflowCallId;
  readonly waitMs?: number | undefined;
  readonly compensates?: boolean | undefined;
  workflow?: string | undefined;
  /** `new`: it needs an action. `busy`: an attempt or an entry is in flight. `waiting`: for a time or a message. */
  phase: 'new' | 'busy' | 'waiting' | 'over';
  failures: number;
  /** Set once a cancellation has rejected its promise, or its run has been aborted. It is not started again. */
  isAbandoned?: boolean;
  isAnnounced?: boolean;
  outcome?: WorkflowOutcome<unknown>;
  timer?: Timer | undefined;
}

interface Timer {
  dueAt: number;
  gone: boolean;
  readonly call: Call;
}

const isWait = ({ type }: WorkflowCallId): boolean => type === 'sleep' || type === 'receive';

/** The number of pending calls that the description of a mismatch lists. */
const SHOWN_MAX = 5;

/**
 * One activation of a workflow run, from the start of its function until it waits or finishes. `E` is the stored form
 * of an error. Times are milliseconds on a clock that all processes share.
 */
export class WorkflowReplay<E = unknown> {
  readonly #entries: (WorkflowEntry<E> | undefined)[] = [];
  /** The number of entries that have been applied. */
  #position = 0;
  readonly #calls = new Map<string, Call>();
  readonly #occurrences = new Map<string, number>();
  /** The calls that are not over, in their order. The next two are those of them in one phase. */
  readonly #open = new Set<Call>();
  readonly #new = new Set<Call>();
  readonly #busy = new Set<Call>();
  /** Children that must end before compensation begins, and whether this activation has cancelled them. */
  readonly #abandonedChildren = new Map<Call, boolean>();
  /** The calls that remain to be compensated. The last goes first. */
  readonly #toUndo: Call[] = [];
  readonly #timers = new DeadlineHeap<Timer>();
  readonly #inbox = new WorkflowInbox<E, Call>();
  #inboxAsOfMs: number = Number.NEGATIVE_INFINITY;
  /** How the function has ended. */
  #end: WorkflowOutcome<E> | undefined;
  #cancelled: { readonly error: E } | undefined;
  #aborted: { readonly error: E } | undefined;
  /** Whether a `cancelled` or an `aborted` entry is in flight. Nothing else starts meanwhile. */
  #isTurning = false;
  #stuck: (WorkflowProgress<E> & { readonly kind: 'stuck' }) | undefined;

  /** Whether a durable entry has not been applied yet. */
  get isReplaying(): boolean {
    return this.#position < this.#entries.length;
  }

  /** The children that have been started and have not reported an outcome. */
  get children(): { readonly call: WorkflowCallId; readonly workflow: string }[] {
    const started = [...this.#open].filter(({ id, phase }) => id.type === 'child' && phase === 'waiting');
    return started.map(({ id, workflow }) => ({ call: id, workflow: workflow! }));
  }

  /** Whether a receive is already waiting for the signal `name`, and would take it before a new one. */
  isReceiving(name: string): boolean {
    const call = this.#inbox.firstFor({ type: 'receive', name });
    return call?.phase === 'waiting' && this.#isWanted(call);
  }

  /** Adds durable entries: first those of earlier activations, then each one as it is written. */
  recorded(entries: readonly WorkflowEntry<E>[]): void {
    for (const entry of entries) this.#entries.push(entry);
  }

  /** Adds the next messages of the inbox, if any. It had no others at `asOfMs`. */
  received(messages: readonly WorkflowMessage<E>[], asOfMs: number): void {
    assert(!Number.isNaN(asOfMs), 'asOfMs must be a number');
    for (const message of messages) this.#inbox.add(message);
    this.#inboxAsOfMs = Math.max(this.#inboxAsOfMs, asOfMs);
  }

  /**
   * Registers a call of the function, and returns its id. A cancelled function may still run steps, to clean up. It
   * ends at its next wait or child, so that a loop that catches every error cannot ignore the cancellation.
   */
  call({ type, name, waitMs, workflow, compensates }: WorkflowCall): WorkflowCallId {
    assert(waitMs === undefined ? type !== 'sleep' : waitMs >= 0, 'waitMs must be a number >= 0');
    const occurrence = this.#occurrences.get(name) ?? 0;
    this.#occurrences.set(name, occurrence + 1);
    const id: WorkflowCallId = occurrence === 0 ? { type, name } : { type, name, occurrence };
    if (this.#cancelled !== undefined && (isWait(id) || type === 'child')) this.ended({ kind: 'done' });
    if (this.#end !== undefined) return id;
    const call = this.#register({ id, waitMs, workflow, compensates, phase: 'new', failures: 0 });
    if (type === 'receive' || type === 'child') this.#inbox.listen(call);
    if (compensates === true) this.#toUndo.push(call);
    return id;
  }

  /** Reports that the function has returned or thrown. */
  ended(outcome: WorkflowOutcome<E>): void {
    this.#end ??= outcome;
  }

  /** Call this whenever the function is blocked, which is when no promise callback is left to run. */
  next(nowMs: number): WorkflowProgress<E> {
    assert(Number.isFinite(nowMs), 'nowMs must be a finite number');
    const effects: WorkflowEffect<E>[] = [];
    while (this.isReplaying && effects.length === 0 && this.#stuck === undefined) {
      const entry = this.#entries[this.#position]!;
      this.#entries[this.#position++] = undefined;
      this.#apply(entry, effects);
    }
    if (this.#stuck !== undefined) return this.#stuck;
    if (effects.length === 0 && !this.#isTurning) this.#decide(nowMs, effects);
    return effects.length > 0 ? { kind: 'effects', effects } : this.#rest();
  }

  #register(call: Call): Call {
    this.#calls.set(workflowCallKey(call.id), call);
    this.#open.add(call);
    this.#new.add(call);
    return call;
  }

  #move(call: Call, phase: Call['phase'], untilMs?: number): void {
    this.#new.delete(call);
    this.#busy.delete(call);
    if (call.timer !== undefined) this.#timers.remove(call.timer);
    call.phase = phase;
    call.timer = untilMs === undefined ? undefined : { dueAt: untilMs, gone: false, call };
    if (call.timer !== undefined) this.#timers.add(call.timer);
    if (phase === 'new') this.#new.add(call);
    else if (phase === 'busy') this.#busy.add(call);
    else if (phase === 'over') {
      this.#open.delete(call);
      this.#abandonedChildren.delete(call);
      if (call.id.type === 'receive' || call.id.type === 'child') this.#inbox.forget(call);
    }
  }

  #apply(entry: WorkflowEntry<E>, effects: WorkflowEffect<E>[]): void {
    if ('call' in entry) this.#applyToCall(entry, effects);
    else if (entry.kind === 'cancelled') {
      this.#isTurning = false;
      this.#cancelled = entry;
      const outcome = { kind: 'failed', error: entry.error } as const;
      for (const call of this.#open) {
        if (this.#end === undefined) effects.push({ kind: 'deliver', call: call.id, outcome });
        const isRunning = call.phase === 'busy' && !isWait(call.id) && call.id.type !== 'child';
        if (isRunning) effects.push({ kind: 'interrupt', call: call.id, error: entry.error });
        this.#abandon(call);
      }
    } else if (entry.kind === 'aborted' && this.#failure !== undefined) {
      this.#isTurning = false;
      this.#aborted = entry;
      for (const call of this.#open) this.#abandon(call);
    } else this.#mismatch(entry.kind === 'aborted' ? 'the failure of the run' : `the unknown kind "${entry.kind}"`);
  }

  #abandon(call: Call): void {
    call.isAbandoned = true;
    if (call.id.type === 'child' && !this.#abandonedChildren.has(call)) this.#abandonedChildren.set(call, false);
  }

  #applyToCall(entry: WorkflowCallEntry<E>, effects: WorkflowEffect<E>[]): void {
    const call = this.#calls.get(workflowCallKey(entry.call)) ?? this.#recordedCompensation(entry.call);
    if (call !== undefined && entry.kind === 'running') {
      call.isAnnounced = true;
    } else if (call === undefined || call.phase === 'over') {
      this.#mismatch(describeWorkflowCall(entry.call));
    } else if (entry.kind === 'waiting') {
      call.workflow = entry.workflow;
      this.#move(call, 'waiting', entry.untilMs);
    } else if (entry.kind === 'retry') {
      if (entry.untilMs === undefined && call.phase === 'busy')
        this.#stuck = { kind: 'stuck', why: `${describeWorkflowCall(call.id)} keeps failing`, error: entry.error };
      call.isAnnounced = false;
      call.failures = entry.untilMs === undefined ? 0 : call.failures + 1;
      this.#move(call, entry.untilMs === undefined ? 'new' : 'waiting', entry.untilMs);
    } else if (entry.kind === 'done' || entry.kind === 'failed') {
      if (entry.message !== undefined) this.#inbox.consume(entry.message);
      this.#move(call, 'over');
      if (call.compensates === true) call.outcome = entry;
      if (this.#end === undefined && call.isAbandoned !== true)
        effects.push({ kind: 'deliver', call: call.id, outcome: entry });
    } else this.#mismatch(`the unknown kind "${(entry as WorkflowEntry).kind}"`);
  }

  #recordedCompensation(id: WorkflowCallId): Call | undefined {
    if (id.type !== 'compensation' || this.#aborted === undefined) return undefined;
    const next = this.#nextCompensation();
    return next !== undefined && workflowCallKey(next.id) === workflowCallKey(id) ? next : undefined;
  }

  /** Returns the compensation that is in progress, or else begins the next. */
  #nextCompensation(): Call | undefined {
    for (let undone = this.#toUndo.at(-1); undone !== undefined; undone = this.#toUndo.at(-1)) {
      const { outcome } = undone;
      // A step can take effect without an entry. A transaction cannot, and a child that fails compensates itself.
      const isUncertain = undone.id.type === 'step' && !(outcome?.kind === 'failed' && outcome.isRefused === true);
      if (outcome?.kind === 'done' || isUncertain) {
        const id = { ...undone.id, type: 'compensation' } as const;
        const call = this.#calls.get(workflowCallKey(id)) ?? this.#register({ id, phase: 'new', failures: 0 });
        if (call.phase !== 'over') return call;
      }
      this.#toUndo.pop();
    }
    return undefined;
  }

  #mismatch(recorded: string): void {
    const pending = [...this.#open].filter(({ isAbandoned }) => isAbandoned !== true);
    const names = pending.slice(-SHOWN_MAX).map(({ id }) => describeWorkflowCall(id));
    if (pending.length > SHOWN_MAX) names.push(`${pending.length - SHOWN_MAX} more`);
    let code = names.length > 0 ? `is at ${names.join(', ')}` : 'awaits something that is not a workflow call';
    if (this.#end !== undefined && (this.#aborted === undefined || names.length === 0))
      code = this.#failure === undefined ? 'has returned' : 'has thrown';
    const why = `the journal does not match the code: entry ${this.#position} is ${recorded}, but the function ${code}`;
    this.#stuck = { kind: 'stuck', why, ...(this.#end?.kind === 'failed' && { error: this.#end.error }) };
  }

  /** Why the run will be compensated, once its function has ended. A function cannot overrule a cancellation. */
  get #failure(): { readonly error: E } | undefined {
    if (this.#end === undefined) return undefined;
    return this.#cancelled ?? (this.#end.kind === 'failed' ? this.#end : undefined);
  }

  #decide(nowMs: number, effects: WorkflowEffect<E>[]): void {
    const cancellation =
      this.#end === undefined && this.#cancelled === undefined ? this.#inbox.cancellation : undefined;
    const turn = cancellation ?? (this.#aborted === undefined ? this.#failure : undefined);
    if (turn !== undefined) {
      this.#isTurning = true;
      const kind = cancellation === undefined ? 'aborted' : 'cancelled';
      effects.push({ kind: 'record', entry: { kind, error: turn.error, atMs: nowMs } });
      return;
    }
    const record = (call: Call, event: WorkflowCallEvent<E> & { readonly message?: number }): void => {
      this.#move(call, 'busy');
      effects.push({ kind: 'record', entry: { ...event, call: call.id, atMs: nowMs } });
    };
    this.#cancelChildren(effects);
    // A timeout that is overdue comes before a later message, as it would have if a worker had been running.
    const isLate = ({ timer }: Call, sentAtMs: number): boolean =>
      timer !== undefined && timer.dueAt < sentAtMs && timer.dueAt <= this.#inboxAsOfMs;
    const isReady = (call: Call, sentAtMs: number): boolean =>
      call.id.type === 'child'
        ? call.phase === 'waiting' && (this.#end === undefined || call.isAbandoned === true)
        : call.phase !== 'busy' && this.#isWanted(call) && !isLate(call, sentAtMs);
    for (const [call, message, position] of this.#inbox.match(isReady)) {
      const outcome = message.kind === 'result' ? message.outcome : ({ kind: 'done', value: message.value } as const);
      record(call, { ...outcome, message: position });
    }
    for (
      let timer = this.#nextTimer;
      timer !== undefined && timer.dueAt <= this.#inboxAsOfMs;
      timer = this.#nextTimer
    ) {
      if (isWait(timer.call.id)) record(timer.call, { kind: 'done' });
      else this.#move(timer.call, 'new');
    }
    if (this.#aborted !== undefined && this.#busy.size + this.#abandonedChildren.size === 0) this.#nextCompensation();
    for (const call of this.#new) {
      const { id, waitMs } = call;
      // A step or a child that was called without `await` still starts after the function has returned.
      if (call.isAbandoned === true || (isWait(id) && this.#end !== undefined)) this.#new.delete(call);
      else if (isWait(id)) record(call, { kind: 'waiting', ...(waitMs !== undefined && { untilMs: nowMs + waitMs }) });
      else effects.push(this.#start(call));
    }
  }

  #cancelChildren(effects: WorkflowEffect<E>[]): void {
    for (const [call, isCancelled] of this.#abandonedChildren) {
      if (isCancelled || call.phase === 'busy') continue;
      effects.push({ kind: 'cancel', call: call.id, workflow: call.workflow! });
      // A child without an entry exists only if an earlier activation crashed after starting it.
      if (call.phase === 'new') this.#move(call, 'over');
      else this.#abandonedChildren.set(call, true);
    }
  }

  #start(call: Call): WorkflowEffect<E> {
    this.#move(call, 'busy');
    if (call.id.type === 'child') return { kind: 'spawn', call: call.id, workflow: call.workflow! };
    const undone = call.id.type === 'compensation' ? this.#toUndo.at(-1)!.outcome : undefined;
    return {
      kind: 'run',
      call: call.id,
      attempt: call.failures + 1,
      ...(call.isAnnounced === true && { isAnnounced: true }),
      ...(undone?.kind === 'done' && { result: undone.value }),
    };
  }

  /** Whether anything depends on the outcome of a call. */
  #isWanted({ id, isAbandoned }: Call): boolean {
    return id.type === 'compensation' || (this.#end === undefined && isAbandoned !== true);
  }

  get #nextTimer(): Timer | undefined {
    for (let timer = this.#timers.earliest; timer !== undefined; timer = this.#timers.earliest) {
      if (this.#isWanted(timer.call)) return timer;
      this.#move(timer.call, 'waiting');
    }
    return undefined;
  }

  #rest(): WorkflowProgress<E> {
    if (this.#isTurning) return { kind: 'busy', untilMs: undefined };
    const untilMs = this.#nextTimer?.dueAt;
    if (this.#busy.size > 0) return { kind: 'busy', untilMs };
    if (this.#end === undefined) {
      for (const call of this.#open) if (this.#isWanted(call)) return { kind: 'waiting', untilMs };
      return { kind: 'stuck', why: 'the function awaits something that is not a workflow call' };
    }
    if (this.#aborted === undefined) return { kind: 'finished', outcome: this.#end, isCancelled: false };
    if (this.#toUndo.length + this.#abandonedChildren.size > 0) return { kind: 'waiting', untilMs };
    const outcome = { kind: 'failed', error: this.#aborted.error } as const;
    return { kind: 'finished', outcome, isCancelled: this.#cancelled !== undefined };
  }
}

/** The calls of a run: their phases, what each needs from the driver, and the order of their compensations. */
import type { Agenda, AgendaEvent } from './agenda.ts';
import { type Call, isChild, isWait, needsUndo, newCall } from './call.ts';
import { workflowTraitsOf } from './call-types.ts';
import type { WorkflowEffect } from './effects.ts';
import {
  describeWorkflowCall,
  type WorkflowCall,
  type WorkflowCallEntry,
  type WorkflowCallId,
  workflowCallKey,
} from './journal.ts';
import { NONE } from './none.ts';

/** The number of calls that a description lists. */
const SHOWN_MAX = 5;

const isSameCall = (a: WorkflowCallId, b: WorkflowCallId): boolean =>
  a.name === b.name && a.type === b.type && a.occurrence === b.occurrence;

export class Calls<E> {
  /** The calls that are not over, in their order, by key. */
  readonly open: Map<string, Call<E>> = new Map();
  /** The number of calls so far. */
  count = 0;
  /** The number of calls that have ended. */
  ended = 0;
  /** Rises between any two turns of the function. */
  turn = 0;
  /** The number of calls on which the driver is working. */
  busy = 0;
  /** The number of children among the open calls. */
  children = 0;
  /** The steps that wait for a limit, and may try again before their time. */
  readonly wakeable: Set<Call<E>> = new Set();
  readonly #agenda: Agenda<E>;
  readonly #occurrences = new Map<string, number>();
  /** The last call that was added. Most lookups are for it, and then need no key. */
  #latest: Call<E> | undefined;
  /** The calls that may have to be started, and those that may have to be stopped. */
  readonly #toStart = new Set<Call<E>>();
  readonly #toStop = new Set<Call<E>>();
  /** The calls that remain to be compensated. The last goes first. */
  readonly #toUndo: Call<E>[] = [];
  #compensation: Call<E> | undefined;

  constructor(agenda: Agenda<E>) {
    this.#agenda = agenda;
  }

  /** Whether no open call can make the function continue: at most, there are waits that nothing awaits. */
  get areIdle(): boolean {
    for (const call of this.open.values()) if (!call.hasLost || !isWait(call.id)) return false;
    return true;
  }

  /** Lists the latest calls that are open and not cancelled. */
  describePending(): string {
    const pending = [...this.open.values()].filter(({ cancellation }) => cancellation === undefined);
    const names = pending.slice(-SHOWN_MAX).map(({ id }) => describeWorkflowCall(id));
    if (pending.length > SHOWN_MAX) names.push(`${pending.length - SHOWN_MAX} more`);
    return names.join(', ');
  }

  nextId({ type, name }: WorkflowCall): WorkflowCallId {
    const occurrence = this.#occurrences.get(name) ?? 0;
    this.#occurrences.set(name, occurrence + 1);
    return occurrence === 0 ? { type, name } : { type, name, occurrence };
  }

  wasMade({ name, occurrence = 0 }: WorkflowCallId): boolean {
    return occurrence < (this.#occurrences.get(name) ?? 0);
  }

  add(id: WorkflowCallId, options?: WorkflowCall): Call<E> {
    const call = newCall<E>(id, this.count++, this.turn, options);
    call.after = this.ended;
    this.open.set(call.key, call);
    this.#latest = call;
    if (isChild(id)) this.children++;
    if (call.compensates === true) this.#toUndo.push(call);
    this.review(call);
    return call;
  }

  get(id: WorkflowCallId): Call<E> | undefined {
    const latest = this.#latest;
    return latest !== undefined && isSameCall(latest.id, id) ? latest : this.open.get(workflowCallKey(id));
  }

  /** Adds to an entry when its call was made, unless its place in the journal shows that. A redrive needs it. */
  stamp(entry: WorkflowCallEntry<E>): WorkflowCallEntry<E> {
    const call = this.get(entry.call);
    if (call === undefined || (this.open.size === 1 && call.after === this.ended)) return entry;
    return { ...entry, after: call.after };
  }

  move(call: Call<E>, phase: Call<E>['phase'], untilMs?: number): void {
    this.busy += Number(phase === 'busy') - Number(call.phase === 'busy');
    this.wakeable.delete(call);
    call.phase = phase;
    call.untilMs = untilMs;
    if (phase === 'over' && this.open.delete(call.key)) this.ended++;
    if (phase === 'over' && call === this.#latest) this.#latest = undefined;
    if (phase === 'over' && isChild(call.id)) this.children--;
    this.review(call);
  }

  cancel(call: Call<E>, error: E | undefined): void {
    if (!workflowTraitsOf(call.id).isCalled) return;
    call.cancellation ??= { error };
    this.review(call);
  }

  /** Call this after any change of a call. */
  review(call: Call<E>): void {
    this.#agenda.update(call);
    if (call.phase === 'new' && call.cancellation === undefined && !call.isHeld) this.#toStart.add(call);
    else this.#toStart.delete(call);
    if (call.phase !== 'over' && call.cancellation !== undefined) this.#toStop.add(call);
    else this.#toStop.delete(call);
  }

  /** Returns the compensation that is in progress, or else begins the next. */
  nextCompensation(): Call<E> | undefined {
    if (this.#compensation?.phase === 'over') {
      this.#compensation = undefined;
      this.#toUndo.pop();
    }
    while (this.#compensation === undefined && this.#toUndo.length > 0) {
      const undone = this.#toUndo.at(-1)!;
      if (needsUndo(undone)) this.#compensation = this.add({ ...undone.id, type: 'compensation' });
      else this.#toUndo.pop();
    }
    return this.#compensation;
  }

  /** Returns the effects that start the new calls. */
  start(nowMs: number): readonly WorkflowEffect<E>[] {
    if (this.#toStart.size === 0) return NONE;
    const effects = new Array<WorkflowEffect<E>>(this.#toStart.size);
    let index = 0;
    for (const call of this.#toStart) effects[index++] = this.#start(call, nowMs);
    // Starting a step removes it, and `clear()` would allocate even for an empty set.
    if (this.#toStart.size > 0) this.#toStart.clear();
    return effects;
  }

  /**
   * Returns the effects that stop the cancelled calls.
   *
   * @param hasReturned Whether the function has returned, so that no compensation has to wait for them.
   */
  stop(nowMs: number, hasReturned: boolean): readonly WorkflowEffect<E>[] {
    if (this.#toStop.size === 0) return NONE;
    const effects: WorkflowEffect<E>[] = [];
    for (const call of [...this.#toStop]) {
      const effect = this.#stop(call, nowMs, hasReturned && call.hasLost);
      if (effect !== undefined) effects.push(effect);
    }
    this.#toStop.clear();
    return effects;
  }

  /** Returns the effects that record these events. */
  effectsOf(events: readonly AgendaEvent<E>[], atMs: number): readonly WorkflowEffect<E>[] {
    let effects: WorkflowEffect<E>[] | undefined;
    for (const event of events) {
      const effect = this.effectOf(event, atMs);
      if (effect === undefined) continue;
      if (effects === undefined) effects = [effect];
      else effects.push(effect);
    }
    return effects ?? NONE;
  }

  /** Returns the effect that records an event, if it needs one. */
  effectOf(event: AgendaEvent<E>, atMs: number): WorkflowEffect<E> | undefined {
    if (event.kind === 'attempt')
      return event.entry === undefined ? { kind: 'commit', call: event.id } : { kind: 'record', entry: event.entry };
    const call = event.call.id;
    if (event.kind === 'timer') {
      if (isWait(call)) return { kind: 'record', entry: { kind: 'done', call, atMs } };
      this.move(event.call, 'new');
      return undefined;
    }
    // A wait can get its outcome before it has begun.
    this.#toStart.delete(event.call);
    if (event.kind === 'event') {
      const { position, value, defect } = event.match;
      // A run that is stuck at a call shows it, and can be rewound to it.
      if (defect !== undefined) return this.#start(event.call, atMs);
      return { kind: 'record', entry: { kind: 'done', value, call, atMs, event: { ...event.call.event!, position } } };
    }
    const { message, position } = event.letter;
    const outcome = message.kind === 'result' ? message.outcome : ({ kind: 'done', value: message.value } as const);
    const replyTo = message.kind === 'signal' ? message.replyTo : undefined;
    const entry = { ...outcome, call, atMs, message: position, ...(replyTo !== undefined && { replyTo }) };
    const isAbandoned = entry.kind === 'failed' && event.call.cancellation !== undefined;
    return { kind: 'record', entry: isAbandoned ? { ...entry, kind: 'abandoned' } : entry };
  }

  #start(call: Call<E>, nowMs: number): WorkflowEffect<E> {
    const { id, endMs } = call;
    const waitMs = endMs === undefined ? call.waitMs : Math.max(0, endMs - nowMs);
    if (isWait(id)) {
      const deadline = waitMs === undefined ? undefined : { untilMs: nowMs + waitMs };
      const { event, passedOver } = call;
      const source = event && { event: passedOver === undefined ? event : { ...event, passedOver } };
      return { kind: 'record', entry: { kind: 'waiting', ...deadline, ...source, call: id, atMs: nowMs } };
    }
    this.move(call, 'busy');
    if (isChild(id)) return { kind: 'spawn', call: id, workflow: call.workflow!, isCancelled: false };
    const undone = id.type === 'compensation' ? this.#toUndo.at(-1)!.outcome : undefined;
    return {
      kind: 'run',
      call: id,
      attempt: call.failures + 1,
      deferredMs: call.deferredMs,
      ...(call.isAnnounced === true && { isAnnounced: true }),
      ...(call.blockedAtMs !== undefined && { blockedAtMs: call.blockedAtMs }),
      ...(undone?.kind === 'done' && { result: undone.value }),
    };
  }

  #stop(call: Call<E>, nowMs: number, isDetached: boolean): WorkflowEffect<E> | undefined {
    const { id, phase, cancellation } = call;
    if (!isChild(id) && phase !== 'busy')
      return { kind: 'record', entry: { kind: 'abandoned', call: id, atMs: nowMs } };
    // A child that is being started is cancelled once it has its entry.
    if ((isChild(id) && phase === 'busy') || (call.isInterrupted === true && !isDetached)) return undefined;
    if (phase === 'new') {
      this.move(call, 'busy');
      return { kind: 'spawn', call: id, workflow: call.workflow!, isCancelled: true };
    }
    call.isInterrupted = true;
    if (!isChild(id)) return { kind: 'interrupt', call: id, error: cancellation!.error, isDetached };
    if (isDetached) this.move(call, 'busy');
    return { kind: 'cancel', call: id, workflow: call.workflow!, isDetached };
  }
}

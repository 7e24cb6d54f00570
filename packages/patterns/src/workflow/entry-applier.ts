/** Applies durable entries to the state of a run, and makes the run stuck if they do not match its function. */
import type { Agenda } from './agenda.ts';
import { type Call, isWait } from './call.ts';
import { workflowTraitsOf } from './call-types.ts';
import type { Calls } from './calls.ts';
import type { WorkflowEffect } from './effects.ts';
import { type Ending, FOREIGN_AWAIT } from './ending.ts';
import {
  describeWorkflowCall,
  type WorkflowCallEntry,
  type WorkflowCallId,
  type WorkflowEntry,
  workflowCallKey,
} from './journal.ts';
import { Patches } from './patches.ts';
import type { UnseenRaces } from './races.ts';
import type { Rejections } from './rejections.ts';

export class EntryApplier<E> {
  /** The number of entries that have been applied, apart from `begun` and `patched`. */
  applied = 0;
  /** When the last step ended. The function cannot have got past that step before a cancellation that is older. */
  steppedAtMs: number = Number.NEGATIVE_INFINITY;
  readonly patches: Patches = new Patches();
  readonly #agenda: Agenda<E>;
  readonly #calls: Calls<E>;
  readonly #races: UnseenRaces<E>;
  readonly #rejections: Rejections<E>;
  readonly #ending: Ending<E>;

  constructor(agenda: Agenda<E>, calls: Calls<E>, races: UnseenRaces<E>, rejections: Rejections<E>, ending: Ending<E>) {
    this.#agenda = agenda;
    this.#calls = calls;
    this.#races = races;
    this.#rejections = rejections;
    this.#ending = ending;
  }

  /** Returns the outcomes and rejections that the function must get. */
  apply(entry: WorkflowEntry<E>): WorkflowEffect<E>[] {
    if (entry.kind !== 'begun' && entry.kind !== 'patched') this.applied++;
    if (this.#ending.cancelled === undefined && this.#ending.outcome === undefined) this.#rejections.reset();
    if ('call' in entry) return this.#applyToCall(entry);
    switch (entry.kind) {
      case 'patched':
        this.patches.pass(entry.name);
        return [];
      case 'begun':
      case 'paused':
        return [];
      case 'cancelling':
      case 'cancelled':
        return this.#applyCancellation(entry);
      case 'unread':
        this.#races.unread(entry.signal);
        return [];
      case 'untaken':
        this.#races.unread(entry.waitFor);
        this.#agenda.events.forget(() => true);
        return [];
      case 'stuck':
        this.#agenda.inbox.consume(entry.message);
        return [];
      case 'returned':
        if (this.#ending.outcome?.kind !== 'done') return this.#mismatch('the end of the function');
        this.#ending.closed = { kind: 'returned' };
        for (const call of this.#calls.open.values()) this.#calls.review(call);
        return [];
      case 'aborted':
        if (this.#ending.cancelled !== undefined && this.#ending.outcome === undefined) this.#ending.drop();
        if (this.#ending.failure === undefined) return this.#mismatch('the failure of the run');
        this.#ending.closed = { kind: 'aborted', error: entry.error };
        return [];
      default:
        return this.#mismatch(`the unknown kind "${(entry as WorkflowEntry).kind}"`);
    }
  }

  #applyCancellation(entry: { readonly kind: string; readonly error: E }): WorkflowEffect<E>[] {
    this.#ending.cancelled = entry;
    const isLost = this.#ending.outcome === undefined && this.#calls.open.size === 0;
    if (this.#ending.isFrozen || isLost) this.#ending.drop();
    else this.#ending.cancelAll(entry.kind === 'cancelled');
    if (entry.kind === 'cancelling' || this.#ending.outcome !== undefined) return [];
    return Array.from(this.#calls.open.values(), (call) => {
      call.isRejected = true;
      return { kind: 'reject', call: call.id, error: entry.error };
    });
  }

  #applyToCall(entry: WorkflowCallEntry<E>): WorkflowEffect<E>[] {
    const call = this.#calls.get(entry.call) ?? this.#recordedCompensation(entry.call);
    if (entry.kind === 'running') {
      // That of a transaction can follow its outcome.
      if (call !== undefined) call.isAnnounced = true;
      else if (!this.#calls.wasMade(entry.call)) return this.#mismatch(describeWorkflowCall(entry.call));
      return [];
    }
    if (call === undefined) return this.#mismatch(describeWorkflowCall(entry.call));
    this.#races.recorded(call, entry);
    switch (entry.kind) {
      case 'waiting':
        call.workflow = entry.workflow;
        if (workflowTraitsOf(call.id).hasLimits) call.blockedAtMs = entry.atMs;
        else this.#calls.move(call, 'waiting', entry.untilMs);
        return [];
      case 'retry':
        this.#applyRetry(call, entry);
        return [];
      case 'done':
      case 'failed':
      case 'abandoned':
        return this.#applyOutcome(call, entry);
      default:
        return this.#mismatch(`the unknown kind "${(entry as WorkflowEntry).kind}"`);
    }
  }

  #applyRetry(call: Call<E>, { untilMs, atMs, error, isDeferred }: WorkflowCallEntry<E> & { kind: 'retry' }): void {
    call.isAnnounced = false;
    call.blockedAtMs = undefined;
    if (untilMs === undefined) {
      if (call.phase === 'busy') this.#ending.stuck = { why: `${describeWorkflowCall(call.id)} keeps failing`, error };
      call.failures = 0;
      call.deferredMs = 0;
    } else if (isDeferred === true) call.deferredMs += untilMs - atMs;
    else call.failures++;
    this.#calls.move(call, untilMs === undefined ? 'new' : 'waiting', untilMs);
  }

  #applyOutcome(
    call: Call<E>,
    entry: WorkflowCallEntry<E> & { kind: 'done' | 'failed' | 'abandoned' },
  ): WorkflowEffect<E>[] {
    const { id, cancellation } = call;
    this.#races.delivered(call, entry);
    const { work, isCalled } = workflowTraitsOf(id);
    if (isCalled && work === 'attempts' && entry.kind !== 'abandoned') this.steppedAtMs = entry.atMs;
    if (call.compensates === true) call.outcome = entry;
    this.#calls.move(call, 'over');
    if (this.#ending.isFrozen || call.isRejected === true || !isCalled) return [];
    // Work that has succeeded in spite of its cancellation returns its result, which the function may need to undo it.
    const isRejected = cancellation !== undefined && (entry.kind === 'failed' || isWait(id));
    if (entry.kind === 'abandoned' || isRejected) return [{ kind: 'reject', call: id, error: cancellation?.error }];
    return [{ kind: 'deliver', call: id, outcome: entry }];
  }

  #recordedCompensation(id: WorkflowCallId): Call<E> | undefined {
    if (id.type !== 'compensation' || this.#ending.closed?.kind !== 'aborted') return undefined;
    const next = this.#calls.nextCompensation();
    return next !== undefined && workflowCallKey(next.id) === workflowCallKey(id) ? next : undefined;
  }

  #mismatch(recorded: string): [] {
    const pending = this.#calls.describePending();
    let code = this.#ending.cancelled === undefined ? FOREIGN_AWAIT : 'has been cancelled';
    if (pending !== '') code = `is at ${pending}`;
    else if (this.#ending.outcome !== undefined)
      code = this.#ending.outcome.kind === 'done' ? 'has returned' : 'has thrown';
    const why = `the journal does not match the code: entry ${this.applied} is ${recorded}, but the function ${code}`;
    const defect = this.#ending.defect ?? {
      why,
      ...(this.#ending.outcome?.kind === 'failed' && { error: this.#ending.outcome.error }),
    };
    const unknownPatch = this.patches.unknown;
    this.#ending.stuck = unknownPatch === undefined ? defect : { ...defect, unknownPatch };
    return [];
  }
}

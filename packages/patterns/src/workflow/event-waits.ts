/**
 * What a run knows about the events of its `waitFor` calls. Events stay in their stream, so the driver searches there
 * for each call, and reports the first match. Without a match, the result holds only up to the time of the search.
 */
import type { Call } from './call.ts';
import type { WorkflowEffect, WorkflowMatch } from './effects.ts';
import { receiverAmong } from './inbox.ts';
import { type WorkflowCallId, workflowCallKey } from './journal.ts';
import { NONE } from './none.ts';

interface Search<E> {
  readonly call: Call<E>;
  /** The phase of the call when it was last updated. */
  phase: Call<E>['phase'];
  /** The stream had no match at this time. */
  asOfMs: number;
  /** Whether a match may have arrived since. */
  isInDoubt: boolean;
  match: WorkflowMatch<E> | undefined;
}

/** The event that a call will get. */
export interface Match<E> {
  readonly kind: 'event';
  readonly atMs: number;
  readonly call: Call<E>;
  readonly match: WorkflowMatch<E>;
}

const NEVER = Number.NEGATIVE_INFINITY;

export class EventWaits<E> {
  /** For the calls that are open and not cancelled, by key. */
  readonly #searches = new Map<string, Search<E>>();
  /** The matches of the calls whose outcome is being recorded. */
  readonly #taking = new Map<Call<E>, WorkflowMatch<E> | undefined>();

  get isEmpty(): boolean {
    return this.#searches.size === 0;
  }

  /** The earliest match of a call that is awaited. Calls with one name compete for it like receives. */
  get next(): Match<E> | undefined {
    return this.isEmpty ? undefined : this.#earliest();
  }

  #earliest(): Match<E> | undefined {
    const ready = [...this.#searches.values()].filter(({ call, match }) => match !== undefined && !call.hasLost);
    if (ready.length === 0) return undefined;
    const first = ready.reduce((earliest, each) => (compare(each, earliest) < 0 ? each : earliest));
    const rivals = ready.filter((each) => each.call.id.name === first.call.id.name && isSameEvent(each, first));
    const call = receiverAmong(rivals.map((each) => each.call).sort((a, b) => a.sequence - b.sequence));
    return { kind: 'event', atMs: first.match!.atMs, call, match: this.matchOf(call)! };
  }

  matchOf({ id }: Call<E>): WorkflowMatch<E> | undefined {
    return this.#searches.get(workflowCallKey(id))?.match;
  }

  /** Call this after any change of a `waitFor` call. */
  update(call: Call<E>): void {
    const key = workflowCallKey(call.id);
    if (call.phase !== 'over' && call.cancellation === undefined) {
      const search = this.#searches.get(key) ?? {
        call,
        phase: call.phase,
        asOfMs: NEVER,
        isInDoubt: true,
        match: undefined,
      };
      // Only a call that has begun to wait is told of later events.
      search.isInDoubt ||= search.phase !== call.phase;
      search.phase = call.phase;
      this.#searches.set(key, search);
      return;
    }
    this.#searches.delete(key);
    if (call.phase !== 'over') return;
    const taken = this.#taking.get(call);
    this.#taking.delete(call);
    // It may have taken the event that others have found. Any other match stays, or each outcome would cost a search
    // for every open call.
    this.forget(
      ({ id, event }, match) =>
        match !== undefined &&
        id.name === call.id.name &&
        event!.key === call.event?.key &&
        match.position === (taken ?? match).position,
    );
  }

  /** Drops the results of these calls, so that nothing happens before they have been searched again. */
  forget(isOutdated: (call: Call<E>, match: WorkflowMatch<E> | undefined) => boolean): void {
    for (const search of this.#searches.values())
      if (isOutdated(search.call, search.match)) Object.assign(search, { match: undefined, asOfMs: NEVER });
  }

  /** Call this when the outcome of a call is about to be recorded. */
  remove(call: Call<E>): void {
    this.#taking.set(call, this.matchOf(call));
    this.#searches.delete(workflowCallKey(call.id));
  }

  /** Whether no call can still find an event from before this time. */
  areKnownAt(atMs: number): boolean {
    if (this.isEmpty) return true;
    for (const { match, asOfMs } of this.#searches.values())
      if (match === undefined && (asOfMs < atMs || asOfMs === NEVER)) return false;
    return true;
  }

  /** Returns the effect that searches for the calls whose result is in doubt, or older than `atMs`. */
  search(atMs: number = NEVER): readonly WorkflowEffect<E>[] {
    if (this.isEmpty) return NONE;
    const calls: WorkflowCallId[] = [];
    for (const { call, match, asOfMs, isInDoubt } of this.#searches.values())
      if (match === undefined && (isInDoubt || asOfMs < atMs || asOfMs === NEVER)) calls.push(call.id);
    return calls.length === 0 ? NONE : [{ kind: 'search', calls, atMs }];
  }

  /** Reports the result of a search. It has seen all events that were committed by `asOfMs`. */
  searched(id: WorkflowCallId, match: WorkflowMatch<E> | undefined, asOfMs: number, passedOver?: number): void {
    const search = this.#searches.get(workflowCallKey(id));
    if (search === undefined) return;
    Object.assign(search, { match, asOfMs, isInDoubt: false });
    search.call.passedOver = passedOver;
  }

  /** Reports that events may have arrived. The run searches again before it rests. */
  doubt(): void {
    for (const search of this.#searches.values()) search.isInDoubt = true;
  }
}

const isSameStream = <E>(a: Search<E>, b: Search<E>): boolean => a.call.event!.stream === b.call.event!.stream;

const isSameEvent = <E>(a: Search<E>, b: Search<E>): boolean =>
  isSameStream(a, b) && a.match!.position === b.match!.position && a.match!.atMs === b.match!.atMs;

const compare = <E>(a: Search<E>, b: Search<E>): number =>
  a.match!.atMs - b.match!.atMs ||
  (isSameStream(a, b) ? a.match!.position - b.match!.position : 0) ||
  a.call.sequence - b.call.sequence;

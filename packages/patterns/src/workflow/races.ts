/**
 * The rules for races whose members are not all calls. The driver can see that an async function has lost, or that a
 * callback has resumed the function, but not which calls belong to the losers. A listener looks just like them.
 *
 * 1. The calls that are open at such a moment may have lost, and so may those that follow from them. Such a receive
 *    still takes a signal, unless another is waiting for it. The function's reaction shows what the signal was for.
 * 2. If only the promise of a loser settles, the signal goes back to the inbox when another receive needs it.
 * 3. If that is not certain, the run is stuck when another receive needs it.
 * 4. If the reaction makes calls, they are held until the loser is awaited again. The run is stuck if it would rest.
 *
 * The same holds for a `waitFor` and its event.
 */
import { type Call, isWait, type Mark, receives, takesSignal } from './call.ts';
import { workflowTraitsOf } from './call-types.ts';
import type { Calls } from './calls.ts';
import type { Letter, WorkflowInbox } from './inbox.ts';
import { describeWorkflowCall, type WorkflowCallEntry } from './journal.ts';

/** The moment at which a race was decided. `turn` is the one in which it began. */
interface Loss extends Mark {
  /** Whether the promise of the loser is known. Otherwise only a callback has shown the race. */
  readonly hasPromise: boolean;
  hasGivenBack?: true;
}

/** The position of a signal in the inbox, or the key of a `waitFor` that has taken an event. */
type Place = number | string;

/** The entry that gives a signal or an event back, without its time. */
type Return =
  { readonly kind: 'unread'; readonly signal: number } | { readonly kind: 'untaken'; readonly waitFor: string };

const returnOf = (place: Place): Return =>
  typeof place === 'number' ? { kind: 'unread', signal: place } : { kind: 'untaken', waitFor: place };

/** A signal that a receive has taken, although it may have lost. */
interface Doubt<E> {
  readonly call: Call<E>;
  readonly letter: Letter<E> | undefined;
  /** The number of calls that had been made by then. */
  readonly count: number;
  /** The calls that the reaction has made. */
  readonly made: Call<E>[];
  /** The loser that has returned because of it. */
  loser?: Loss | undefined;
  isRecorded?: true;
}

/** What the driver reports about a member of a race that is not a call. */
export interface WorkflowRacer {
  setAwaited(isAwaited: boolean): void;
  used(): void;
  settled(): void;
}

const describeDoubt = <E>({ call }: Doubt<E>): string =>
  `${describeWorkflowCall(call.id)} has got ${takesSignal(call.id) ? 'a signal' : 'an event'}, but may have lost a race that is built by hand or has an async function as a member, or was left when Promise.all rejected: use wf.race(), which cancels its losers, and redrive the run. If the loser has made calls since it lost, pass the first call of the race as fromStep`;

const strandOf = <E>({ root, mark }: Call<E>): Mark => root ?? mark;
const isHeld = <E>(call: Call<E>): boolean => call.isHeld;
const isRepeat = <E>({ id, event }: Call<E>, of: Call<E>): boolean =>
  receives(id) && id.name === of.id.name && event?.stream === of.event?.stream && event?.key === of.event?.key;
const isWorking = <E>({ id, phase, isHeld }: Call<E>): boolean =>
  workflowTraitsOf(id).work === 'attempts' && phase !== 'waiting' && !isHeld;

/** @param isStrict Whether the call must have begun or been used with the race, or later. */
const covers = <E>(loss: Loss, { mark, root = mark }: Call<E>, isStrict = !loss.hasPromise): boolean =>
  [mark, root].some(({ at, turn }) => at < loss.at && (!isStrict || turn >= loss.turn));

/** Whether another part of the function has asked for a signal with that name since. */
const needs = <E>(call: Call<E>, { call: taker, count, made }: Doubt<E>): boolean =>
  isRepeat(call, taker) && call.sequence >= count && (made.length === 0 || strandOf(call) !== strandOf(taker));

export class UnseenRaces<E> {
  /** Set if the function has returned in order to begin again. */
  restarts = false;
  readonly #calls: Calls<E>;
  readonly #inbox: WorkflowInbox<E>;
  #clock = 0;
  /** Those whose losers are pending, and have not been awaited again. */
  readonly #losses: Loss[] = [];
  readonly #doubts = new Map<Place, Doubt<E>>();
  /** The signals that the journal gives to receives which, with the present code, have visibly lost. */
  readonly #refused = new Map<Place, Letter<E> | undefined>();
  /** The call whose outcome the function is reacting to, until that decides a race. */
  #cause: Call<E> | undefined;
  /** The signal that it is reacting to, and whether that has resumed a part that is known to be awaited. */
  #reaction: { readonly position: Place; readonly doubt: Doubt<E>; isAwaited?: true } | undefined;
  /** A race that the next call of this turn would confirm. */
  #byCallback: Loss | undefined;
  #defect: string | undefined;

  constructor(calls: Calls<E>, inbox: WorkflowInbox<E>) {
    this.#calls = calls;
    this.#inbox = inbox;
  }

  /**
   * Call this for a promise that is passed to a race, and is not that of a call.
   *
   * @param isRace False for a member of `Promise.all`. It can lose, but its end does not show that the function goes
   * on.
   */
  addRacer(isRace: boolean = true): WorkflowRacer {
    let { turn } = this.#calls;
    let loss: Loss | undefined;
    const used = (): void => {
      turn = this.#calls.turn;
      if (loss !== undefined) this.#retract(loss);
      loss = undefined;
    };
    const setAwaited = (isAwaited: boolean): void => {
      if (isAwaited) used();
      else loss = this.#add({ at: this.#clock++, turn, hasPromise: true });
    };
    const settled = (): void => {
      if (loss === undefined && isRace) this.#resumed();
      if (loss === undefined) return;
      if (this.#reaction !== undefined && covers(loss, this.#reaction.doubt.call)) this.#reaction.doubt.loser ??= loss;
      this.#remove(loss);
    };
    return { used, setAwaited, settled };
  }

  /**
   * Call this when an outcome has gone only to a callback whose result nothing uses. If the function then goes on, the
   * callback has resolved a promise, as in a race that is built by hand.
   *
   * @param isCombined Whether the callback is that of a combinator, in which only a sleep suggests a race.
   */
  calledBack(isCombined: boolean): void {
    const cause = this.#cause;
    if (cause === undefined || (isCombined && (!isWait(cause.id) || receives(cause.id)))) return;
    this.#byCallback = { at: this.#clock++, turn: cause.usedInTurn ?? cause.turn, hasPromise: false };
  }

  /** Call this for each new call. */
  made(call: Call<E>): void {
    if (this.#byCallback !== undefined) {
      this.#resumed();
      this.#add(this.#byCallback, call);
      this.#byCallback = undefined;
    }
    call.mark = { at: this.#clock++, turn: call.turn };
    const cause = this.#cause;
    if (cause === undefined || (cause.root === undefined && !cause.mayHaveLost)) return;
    call.root = strandOf(cause);
    call.mayHaveLost = this.#isCovered(call);
    this.#reaction?.doubt.made.push(call);
  }

  /** Call this when the function awaits a call, or passes it on. A part that has not lost thereby adopts it. */
  used(call: Call<E>, hasCallback: boolean): void {
    call.hasCallback = hasCallback;
    call.usedInTurn = this.#calls.turn;
    if (call.turn === this.#calls.turn || this.#cause?.mayHaveLost === true || this.#cause?.root !== undefined) return;
    Object.assign(call, { mark: { at: this.#clock++, turn: call.usedInTurn }, root: undefined, mayHaveLost: false });
  }

  /** Call this for each entry of a call. If it contradicts a doubt, an earlier release has gone on from there. */
  recorded(call: Call<E>, { kind }: WorkflowCallEntry<E>): void {
    if (kind === 'abandoned' || this.#doubts.size === 0) return;
    this.#forget((doubt) => (call.isHeld && doubt.made.includes(call)) || (kind === 'done' && needs(call, doubt)));
  }

  /** Call this for each outcome. It consumes its message, if it has one. */
  delivered(call: Call<E>, { message, event }: WorkflowCallEntry<E>): void {
    if (call.cancellation === undefined) this.#cause = call;
    const position = event === undefined ? message : call.key;
    const letter = message === undefined ? undefined : this.#inbox.consume(message);
    if (position === undefined || !receives(call.id)) return;
    if (call.hasLost || call.cancellation !== undefined) this.#refused.set(position, letter);
    else if (call.mayHaveLost)
      this.#reaction = { position, doubt: { call, letter, count: this.#calls.count, made: [] } };
  }

  /** Applies an `unread` or `untaken` entry. */
  unread(position: Place): void {
    const doubt = this.#doubts.get(position);
    if (doubt !== undefined && doubt.loser === undefined) doubt.isRecorded = true;
    else {
      this.#inbox.restore(doubt?.letter ?? this.#refused.get(position));
      if (doubt !== undefined) doubt.loser!.hasGivenBack = true;
      this.#doubts.delete(position);
    }
    this.#refused.delete(position);
  }

  /** If the function has returned without calls that it had used, they have lost some race. */
  ended(hasReturned: boolean): void {
    this.#reaction = undefined;
    if (!hasReturned) this.#forget(({ loser }) => loser === undefined);
    else
      for (const call of this.#calls.open.values())
        call.hasLost ||= call.usedInTurn !== undefined && call.cancellation === undefined && call.isCleanup !== true;
  }

  /** Call this after each turn. */
  review(): void {
    const reaction = this.#reaction;
    this.#cause = this.#reaction = this.#byCallback = undefined;
    if (reaction === undefined) return;
    const { position, doubt, isAwaited } = reaction;
    const { call, made } = doubt;
    if (made.length > 0) doubt.loser = undefined;
    if (isAwaited && doubt.loser === undefined) return;
    this.#doubts.set(position, doubt);
    if (made.every((each) => isRepeat(each, call))) return;
    const loss = this.#losses.findLast((each) => covers(each, call, true));
    const others = this.#calls.open.values().filter((each) => !each.hasLost && !each.mayHaveLost);
    // Behind a callback, the function may be in a race again, which the signal has decided.
    if (loss !== undefined && others.some((each) => loss.hasPromise || !each.hasCallback))
      for (const each of made) this.#hold(each, true);
  }

  /**
   * Returns the entry that must give a signal or an event back now, or why the run is stuck.
   *
   * @param isCancelled Whether the run is being cancelled, so that it must not become stuck.
   */
  check(hasEnded: boolean, isCancelled: boolean): Return | string | undefined {
    if (isCancelled) this.#forget(({ loser }) => loser === undefined);
    else if (this.#defect !== undefined) return this.#defect;
    if (this.#doubts.size === 0) return undefined;
    const open = [...this.#calls.open.values()].filter(({ cancellation }) => cancellation === undefined);
    const takers = open.filter(({ id }) => receives(id));
    for (const [position, doubt] of this.#doubts) {
      const { call, made, loser, isRecorded } = doubt;
      const isLeft = hasEnded && (loser !== undefined || (this.restarts && !made.some((each) => isRepeat(each, call))));
      const isBlocked = made.some(isHeld) && (hasEnded || !open.some(isWorking));
      if (isLeft || isBlocked || takers.some((each) => needs(each, doubt)))
        return isRecorded ? describeDoubt(doubt) : returnOf(position);
    }
    return undefined;
  }

  /** Describes an earlier receive that `call` takes a signal from, although nothing shows that it has lost. */
  overtakenBy(call: Call<E>): string | undefined {
    const earlier = this.#calls.open
      .values()
      .filter((other) => takesSignal(call.id) && isRepeat(other, call) && other.sequence < call.sequence)
      .filter(({ hasLost, cancellation }) => !hasLost && cancellation === undefined)
      .find((other) => !this.#losses.some((loss) => covers(loss, other, true)));
    return earlier && describeWorkflowCall(earlier.id);
  }

  /** What the function does from here on is not the work of a loser. */
  #resumed(): void {
    this.#cause = undefined;
    if (this.#reaction !== undefined) this.#reaction.isAwaited = true;
  }

  #isCovered(call: Call<E>): boolean {
    return this.#losses.findLast((loss) => covers(loss, call)) !== undefined;
  }

  #add(loss: Loss, except?: Call<E>): Loss {
    const last = this.#losses.at(-1);
    this.#losses.push(loss);
    this.#cause = undefined;
    // A large `Promise.all` leaves many losers at one moment, and they all cover the same calls.
    if (last?.hasPromise === true && last.at === loss.at - 1) return loss;
    for (const call of this.#calls.open.values()) call.mayHaveLost ||= call !== except && covers(loss, call);
    return loss;
  }

  #remove(loss: Loss): void {
    const index = this.#losses.indexOf(loss);
    if (index >= 0) this.#losses.splice(index, 1);
    // A later loss covers every call that this one did.
    const last = this.#losses.at(-1);
    if (last?.hasPromise === true && last.at > loss.at) return;
    for (const call of this.#calls.open.values()) call.mayHaveLost &&= this.#isCovered(call);
  }

  /** The loser is awaited again, so the signals that it has taken were meant for it. */
  #retract(loss: Loss): void {
    if (loss.hasGivenBack)
      this.#defect =
        'the function awaits the loser of a race again, whose signal has gone to a later receive: use wf.race(), or race the promise of the receive itself';
    this.#remove(loss);
    const isExplained = (call: Call<E>): boolean =>
      covers(loss, call) && !this.#losses.some((other) => covers(other, call, true));
    this.#forget(({ call, loser }) => (loser === undefined ? isExplained(call) : loser === loss));
  }

  #forget(isResolved: (doubt: Doubt<E>) => boolean): void {
    for (const [position, doubt] of this.#doubts) {
      if (!isResolved(doubt)) continue;
      this.#doubts.delete(position);
      for (const call of doubt.made.filter(isHeld)) this.#hold(call, false);
    }
  }

  #hold(call: Call<E>, holds: boolean): void {
    call.isHeld = holds;
    this.#calls.review(call);
  }
}

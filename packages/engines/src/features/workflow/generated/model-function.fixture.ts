/** The model of a workflow function: its control flow, and which of its parts have lost or are cancelled. */
import { ALL_REJECTED, type Outcome, showValue } from './observation.fixture.ts';
import type {
  Answer,
  Block,
  Call,
  Combinator,
  Expression,
  Reminder,
  Reply,
  Statement,
  Try,
} from './program.fixture.ts';

export type Continuation = (outcome: Outcome) => void;

/** The whole function, or a member of a combinator. */
export class Part {
  /** Its race has been decided without it. */
  isBehind = false;
  /** That race is one which Quorate must notice. */
  isNoticed = false;
  /** It has lost `wf.race()` or a race of calls, and has not been awaited again. */
  hasLost = false;
  isCancelled = false;
  hasEnded = false;
  readonly #parent: Part | undefined;
  readonly #isFunction: boolean;

  constructor(parent: Part | undefined, isFunction: boolean) {
    this.#parent = parent;
    this.#isFunction = isFunction;
  }

  get isWithinCancelled(): boolean {
    return this.isCancelled || this.#parent?.isWithinCancelled === true;
  }

  /** `wf.race()` cancels a call that is one of its members, even if it has `cleanup`. */
  get isCancelledMember(): boolean {
    return this.isCancelled && !this.#isFunction;
  }

  get isWithinLoser(): boolean {
    return this.isBehind || this.hasLost || this.#parent?.isWithinLoser === true;
  }

  get isWithinNoticed(): boolean {
    return this.isNoticed || this.#parent?.isWithinNoticed === true;
  }

  /** What a loser has left open when it ended belongs to a race within it. */
  get outlivesNoticed(): boolean {
    if (this.isNoticed) return this.hasEnded && !(this.#parent?.isWithinNoticed && !this.#parent.outlivesNoticed);
    return this.#parent?.outlivesNoticed === true;
  }

  /** A function that has been cancelled still awaits the calls with which it cleans up. */
  get isAwaited(): boolean {
    if (this.#parent === undefined || (this.#isFunction && this.isCancelled)) return true;
    return !this.hasLost && this.#parent.isAwaited;
  }

  /** Returns its state and that of the parts around it. */
  describe(): string {
    return `${this.#parent?.describe() ?? ''}/${this.isBehind ? 'behind' : ''}${this.hasLost ? 'lost' : ''}${this.isCancelled ? 'cancelled' : ''}`;
  }
}

/** Whether a member of a combinator is the promise of a call, and not one that the runtime has made. */
const isCall = (member: Combinator['members'][number]): boolean => 'name' in member || member.kind === 'wf.race';

/** Whether the manual lets a combinator make the run stuck, depending on who wins it. */
export function isDoubtful({ kind, members }: Combinator): boolean {
  const calls = members.filter(isCall);
  return kind.startsWith('firstOf') ? calls.length > 0 : kind !== 'wf.race' && calls.length < members.length;
}

/** What the function needs of its run. */
export interface Runtime {
  /** All calls that the function has made. */
  readonly calls: readonly unknown[];
  /** `then` is called by a later event, never by this call itself. */
  call(node: Call | Reply, part: Part, then: Continuation): void;
  trace(text: string): void;
  /** A race has been decided, and Quorate cannot tell which calls belong to its losers. */
  doubt(): void;
}

/** It uses continuations instead of promises, so that it shares no scheduling with the code under test. */
export class ModelFunction {
  readonly #runtime: Runtime;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  block([first, ...rest]: Block, part: Part, then: Continuation): void {
    if (first === undefined) then({ value: undefined });
    else
      this.#statement(first, part, (outcome) =>
        'error' in outcome || rest.length === 0 ? then(outcome) : this.block(rest, part, then),
      );
  }

  #statement(node: Statement, part: Part, then: Continuation): void {
    switch (node.kind) {
      case 'throw':
        then({ error: node.message });
        break;
      case 'loop':
        this.block(Array.from({ length: node.times }, () => node.body).flat(), part, then);
        break;
      case 'if':
        this.#statement(node.condition, part, (outcome) =>
          'error' in outcome ? then(outcome) : this.block(outcome.value ? node.body : node.otherwise, part, then),
        );
        break;
      case 'try':
        this.#try(node, part, then);
        break;
      case 'remind':
        this.#remind(node, part, then);
        break;
      case 'answer':
        this.#answer(node, part, then);
        break;
      default:
        this.#expression(node, part, this.#traced('name' in node ? node.name : node.kind, then));
    }
  }

  #try({ body, handler, rethrows, finalizer = [] }: Try, part: Part, then: Continuation): void {
    const finish: Continuation = (outcome) =>
      this.block(finalizer, part, (last) => then('error' in last ? last : outcome));
    this.block(body, part, (outcome) =>
      'error' in outcome && handler
        ? this.block(handler, part, (last) => finish(rethrows && 'value' in last ? outcome : last))
        : finish(outcome),
    );
  }

  #remind({ receive, sleep, times, body }: Reminder, part: Part, then: Continuation): void {
    const replyPart = new Part(part, false);
    let reply: Outcome | undefined;
    let onReply: Continuation | undefined;
    this.#runtime.call(receive, replyPart, (outcome) => {
      reply = outcome;
      onReply?.(outcome);
    });
    const awaitReply = (next: Continuation): void => {
      replyPart.hasLost = false;
      onReply = next;
      if (reply !== undefined) next(reply);
    };
    const finish = (): void => awaitReply(this.#traced('reply', then));
    const round = (left: number): void => {
      const sleepPart = new Part(part, false);
      const proceed = this.#traced('reminder', (outcome) => {
        if ('error' in outcome) then(outcome);
        else if (outcome.value) finish();
        else this.block(body, part, (last) => ('error' in last ? then(last) : left > 1 ? round(left - 1) : finish()));
      });
      const settle: Continuation = (outcome) => {
        if (sleepPart.hasLost) return;
        sleepPart.hasLost = true;
        replyPart.hasLost = true;
        proceed(outcome);
      };
      this.#runtime.call(sleep, sleepPart, settle);
      awaitReply(settle);
    };
    round(times);
  }

  #answer({ request, body }: Answer, part: Part, then: Continuation): void {
    this.#statement(request, part, (outcome) => {
      if ('error' in outcome || outcome.value === undefined) return then(outcome);
      // "A reply goes ahead after a cancellation too."
      const reply: Reply = { kind: 'reply', name: request.name, to: String(outcome.value), cleanup: true };
      this.block(body, part, (last) =>
        'error' in last ? then(last) : this.#runtime.call(reply, part, this.#traced('answer', then)),
      );
    });
  }

  #expression(node: Expression, part: Part, then: Continuation): void {
    if ('members' in node) this.#combinator(node, part, then);
    else this.#runtime.call(node, part, then);
  }

  #combinator({ kind, members }: Combinator, part: Part, then: Continuation): void {
    const parts = members.map((member) => new Part(part, member.kind === 'function'));
    const pending = new Set(parts);
    const values: unknown[] = [];
    let isSettled = false;
    const settle = (outcome: Outcome, winner: number): void => {
      isSettled = true;
      // "A receive that has lost wf.race(), or a Promise.race of calls, takes no signal until it is awaited again."
      const isBuiltIn = kind.startsWith('Promise.');
      const isAmongCalls = isBuiltIn || (kind !== 'firstOfWrapped' && isCall(members[winner]!));
      for (const loser of pending) {
        loser.isBehind = true;
        loser.isNoticed = isBuiltIn || (kind.startsWith('firstOf') && isCall(members[winner]!) && !part.isWithinLoser);
        loser.hasLost = kind === 'wf.race' || (isAmongCalls && isCall(members[parts.indexOf(loser)]!));
      }
      // Like the function of a run, one that has won leaves no calls behind.
      for (const member of parts) member.isCancelled = kind === 'wf.race';
      const callCount = this.#runtime.calls.length;
      then(outcome);
      // A race that is built by hand shows only in a call that the function makes because of its winner.
      if (!isBuiltIn && this.#runtime.calls.length === callCount) for (const loser of pending) loser.isNoticed = false;
    };
    const begin = (index: number): void => {
      const member = members[index]!;
      const onOutcome: Continuation = (outcome) => {
        pending.delete(parts[index]!);
        parts[index]!.hasEnded = true;
        // The calls of a race that something else has won still lose against the first of them.
        const decides = kind !== ('value' in outcome ? 'Promise.all' : 'Promise.any');
        if (isDoubtful({ kind, members }) && (decides || kind !== 'Promise.all')) this.#runtime.doubt();
        if (isSettled && decides && kind !== 'firstOfWrapped' && isCall(member))
          for (const loser of pending) loser.hasLost ||= isCall(members[parts.indexOf(loser)]!);
        if (isSettled) return;
        if (kind === 'Promise.all' && 'value' in outcome) {
          values[index] = outcome.value;
          if (pending.size === 0) settle({ value: values }, index);
        } else if (kind !== 'Promise.any' || 'value' in outcome) settle(outcome, index);
        else if (pending.size === 0) settle({ error: ALL_REJECTED }, index);
      };
      if (member.kind === 'function') this.block(member.body, parts[index]!, onOutcome);
      else this.#expression(member, parts[index]!, onOutcome);
    };
    // The calls in the array are made before wf.race() calls the functions in it.
    const isDeferred = (index: number): boolean => kind === 'wf.race' && members[index]!.kind === 'function';
    for (const index of members.keys()) if (!isDeferred(index)) begin(index);
    for (const index of members.keys()) if (isDeferred(index)) begin(index);
  }

  #traced(label: string, then: Continuation): Continuation {
    return (outcome) => {
      const text = 'error' in outcome ? `throws ${outcome.error}` : `returns ${showValue(outcome.value)}`;
      this.#runtime.trace(`${label} ${text}`);
      then(outcome);
    };
  }
}

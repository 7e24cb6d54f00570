/** The model of a run: it delivers events to the function in the order in which they have happened. */
import {
  type ChildEnd,
  type Ending,
  endingsOf,
  instant,
  isLostWait,
  type ModelCall,
  type Signal,
  type Situation,
  type Span,
} from './model-calls.fixture.ts';
import { type Continuation, ModelFunction, Part, type Runtime } from './model-function.fixture.ts';
import {
  type Allowances,
  CANCELLED,
  CallIds,
  Disagreement,
  type ObservedRun,
  type Outcome,
  showValue,
} from './observation.fixture.ts';
import type { Block, Call, Child, Reply } from './program.fixture.ts';

/** What the model of a run gets from outside. */
export interface Surroundings {
  readonly allowances: Allowances;
  childEnd(call: string, node: Child): ChildEnd | undefined;
  /** Throws if the effects of a call that has ended contradict the model. */
  checkCall(call: ModelCall): void;
  /** Picks one of `count` possibilities that the manual leaves open. Equal states must have the same future. */
  choose(count: number, describeState: () => string): number;
}

interface Event extends Span {
  readonly isOptional?: boolean | undefined;
  happen(): void;
}

/** It follows the observed trace, and throws a {@link Disagreement} at the first line that differs. */
export class ModelRun implements Runtime, Situation {
  readonly run: ObservedRun;
  readonly allowances: Allowances;
  /** All calls, in the order in which they were made. */
  readonly calls: ModelCall[] = [];
  pending: ModelCall[] = [];
  signals: Signal[];
  endedAt: Span | undefined;
  /** The time of the latest event. */
  now: Span;
  /** The number of lines of the trace that agree. */
  matched = 0;
  state: 'running' | 'completed' | 'failed' | 'cancelled' = 'running';
  outcome: Outcome | undefined;
  readonly #surroundings: Surroundings;
  readonly #root = new Part(undefined, true);
  readonly #ids = new CallIds();
  #turn = 0;
  /** The call whose outcome has begun this turn. */
  #cause: ModelCall | undefined;

  constructor(run: ObservedRun, surroundings: Surroundings) {
    this.run = run;
    this.now = instant(run.startedMs);
    this.allowances = surroundings.allowances;
    this.signals = run.inputs.filter((input) => input.kind === 'signal');
    this.#surroundings = surroundings;
  }

  get hasReturned(): boolean {
    return this.state === 'completed';
  }

  execute(body: Block): void {
    // A run can be cancelled before any worker has begun it.
    if (this.run.trace.length === 0 && this.#cancellation().length > 0) {
      this.#root.isCancelled = true;
      this.#end({ error: CANCELLED });
      return;
    }
    new ModelFunction(this).block(body, this.#root, (outcome) => this.#end(outcome));
    while (this.pending.length > 0 && this.#deliverNext());
    this.#giveBack();
    const waiting = this.pending.find(({ part, node }) => part.isAwaited || node.kind !== 'receive');
    if (waiting !== undefined) throw new Disagreement(`${waiting.id} has never ended`);
    const extra = this.run.trace[this.matched];
    if (extra !== undefined) throw new Disagreement(`expected the end of the trace, but saw "${extra.text}"`);
  }

  childEnd(call: string, node: Child): ChildEnd | undefined {
    return this.#surroundings.childEnd(call, node);
  }

  call(node: Call | Reply, part: Part, continuation: Continuation): void {
    const id = this.#ids.next(node);
    this.trace(`calls ${id}`);
    const isRejected = !node.cleanup && part.isWithinCancelled;
    const call: ModelCall = { id, node, part, continuation, calledAt: this.now, turn: this.#turn, isRejected };
    if (this.#cause?.mayHaveLost) call.mayHaveLost = true;
    this.calls.push(call);
    this.pending.push(call);
  }

  doubt(): void {
    for (const call of this.pending) call.mayHaveLost = true;
  }

  trace(text: string): void {
    const line = this.run.trace[this.matched];
    if (line?.text !== text)
      throw new Disagreement(`expected "${text}", but saw ${line ? `"${line.text}"` : 'the end of the trace'}`);
    const { tieMs, lagMs } = this.allowances;
    const { fromMs, untilMs } = this.now;
    if (line.atMs < fromMs - tieMs || line.atMs > untilMs + lagMs + tieMs)
      throw new Disagreement(`expected "${text}" at ${fromMs} ms, but saw it at ${line.atMs} ms`);
    this.matched++;
  }

  /** "The run becomes cancelled, whatever the function returned." Either way, its remaining calls are cancelled. */
  #end(outcome: Outcome): void {
    if (this.#root.isCancelled) {
      this.state = 'cancelled';
      this.outcome = { error: CANCELLED };
    } else if ('error' in outcome) {
      this.state = 'failed';
      this.outcome = outcome;
    } else {
      this.state = 'completed';
      this.outcome = { value: showValue(outcome.value) };
    }
    this.endedAt = this.now;
    this.#root.isCancelled = true;
  }

  /** Returns false if nothing more can happen. */
  #deliverNext(): boolean {
    for (const call of this.pending)
      if (call.part.isCancelledMember || (!call.node.cleanup && call.part.isWithinCancelled))
        call.cancelledAt ??= this.now;
    this.#giveBack();
    // They are given up together, although the rejection of one may make the function await another again.
    if (this.endedAt !== undefined && this.pending.every(isLostWait))
      for (const call of this.pending) call.isLeftOver = true;
    const events: Event[] = [
      ...this.pending.flatMap((call) => endingsOf(call, this).map((ending) => this.#eventOf(call, ending))),
      ...this.#cancellation(),
    ];
    const deadlineMs = Math.min(...events.filter(({ isOptional }) => !isOptional).map(({ untilMs }) => untilMs));
    const first = events.filter(({ fromMs }) => fromMs <= deadlineMs + this.allowances.tieMs);
    if (first.length === 0) return false;
    const picked = this.#surroundings.choose(first.length, () => this.#describeState());
    const event = first.sort((a, b) => a.fromMs - b.fromMs)[picked]!;
    this.now = { fromMs: Math.max(this.now.fromMs, event.fromMs), untilMs: Math.max(this.now.untilMs, event.untilMs) };
    this.#turn++;
    event.happen();
    return true;
  }

  /** A signal that a loser has taken must reach a later receive. Otherwise the run would have to be stuck. */
  #giveBack(): void {
    for (const call of this.calls) {
      if (call.taken === undefined) continue;
      const { signal, goesBack, isUnnoticed } = call.taken;
      const isNoticed = call.part.isWithinNoticed && !isUnnoticed;
      const later = this.pending.filter(
        ({ node, turn, cancelledAt }) => node.name === signal.name && turn >= call.endTurn! && !cancelledAt,
      );
      if (goesBack && (later.length > 0 || this.endedAt !== undefined)) {
        const { inputs } = this.run;
        this.signals = [...this.signals, signal].sort((a, b) => inputs.indexOf(a) - inputs.indexOf(b));
        call.taken = undefined;
      } else if (isNoticed && !this.#isEnding && later.some(({ part }) => !part.isWithinLoser))
        throw new Disagreement(`${call.id} has lost a race, and has kept a signal from a later receive`);
    }
  }

  /** A worker may know of a cancellation before it takes effect. */
  get #isEnding(): boolean {
    const cancel = this.run.inputs.find(({ kind }) => kind === 'cancel');
    return this.#root.isCancelled || (cancel?.atMs ?? Infinity) <= this.now.untilMs + this.allowances.lagMs;
  }

  /** The place of the function follows from the trace, the outcomes of its calls, and which parts have lost. */
  #describeState(): string {
    const calls = this.calls.map(
      ({ part, calledAt, cancelledAt, isLeftOver, isRejected, outcome, isKept, mayHaveLost, taken }) => [
        part.describe(),
        mayHaveLost,
        taken,
        calledAt,
        cancelledAt,
        isLeftOver,
        isRejected,
        outcome,
        isKept,
      ],
    );
    return JSON.stringify([this.matched, this.now, this.endedAt, this.outcome, calls]);
  }

  #eventOf(call: ModelCall, { fromMs, untilMs, isOptional, isKept, outcome, signal }: Ending): Event {
    const happen = (): void => {
      this.pending = this.pending.filter((other) => other !== call);
      this.signals = this.signals.filter((other) => other !== signal);
      if (signal !== undefined && call.part.isWithinLoser) {
        const goesBack = this.#surroundings.choose(2, () => `${call.id} ${this.#describeState()}`) === 1;
        call.taken = { signal, goesBack, isUnnoticed: call.part.outlivesNoticed };
      }
      call.outcome = outcome;
      call.endTurn = this.#turn;
      call.isKept = isKept;
      this.#surroundings.checkCall(call);
      this.#cause = call;
      call.continuation(outcome);
    };
    return { fromMs, untilMs, isOptional, happen };
  }

  #cancellation(): Event[] {
    const input = this.run.inputs.find((each) => each.kind === 'cancel');
    if (input === undefined || this.#root.isCancelled) return [];
    const happen = (): void => {
      this.#root.isCancelled = true;
    };
    // "Only a run that has recorded nothing yet is cancelled ahead of" the earlier events.
    const fromMs = this.run.isCancelledUnbegun ? 0 : input.atMs;
    return [{ fromMs, untilMs: Math.max(input.atMs, input.postedMs ?? 0), happen }];
  }
}

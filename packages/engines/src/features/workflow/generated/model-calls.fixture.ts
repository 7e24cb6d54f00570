/** The model of each kind of call: how and when it can end. */
import type { Continuation, Part } from './model-function.fixture.ts';
import {
  type Allowances,
  CANCELLED,
  type Execution,
  type ObservedRun,
  type Outcome,
  recordedToken,
} from './observation.fixture.ts';
import type { Call, Child, Input, Receive, Reply, Step } from './program.fixture.ts';

export type Signal = Extract<Input, { kind: 'signal' }>;

/** The bounds of the time at which something happens. */
export interface Span {
  readonly fromMs: number;
  readonly untilMs: number;
}

export const instant = (atMs: number): Span => ({ fromMs: atMs, untilMs: atMs });

export interface ModelCall {
  readonly id: string;
  readonly node: Call | Reply;
  readonly part: Part;
  readonly continuation: Continuation;
  readonly calledAt: Span;
  /** The number of events that the function had seen by then. */
  readonly turn: number;
  /** It, or a call that led to it, was open when a doubtful race was decided. So another receive may come first. */
  mayHaveLost?: boolean;
  /** It was made by a part of the function that had been cancelled, so it must do nothing. */
  readonly isRejected: boolean;
  cancelledAt?: Span;
  /** The function had ended, and only waits that had lost a race were left, such as this one. */
  isLeftOver?: boolean;
  outcome?: Outcome;
  /** The turn that its outcome has begun. */
  endTurn?: number;
  isKept?: boolean | undefined;
  /** The signal that it has taken after it had lost a race, and whether that goes back to the inbox. */
  taken?: { readonly signal: Signal; readonly goesBack: boolean; readonly isUnnoticed: boolean } | undefined;
}

/** One way in which a call can end. */
export interface Ending extends Span {
  readonly outcome: Outcome;
  /** The signal that it takes. */
  readonly signal?: Signal;
  /** The manual allows it, but also lets the call end later. */
  readonly isOptional?: boolean;
  /** It is the outcome from before a redrive. */
  readonly isKept?: boolean;
}

/** How a child's run has ended, by its own model. */
export interface ChildEnd extends Span {
  readonly outcome: Outcome;
}

export interface Situation {
  readonly run: ObservedRun;
  readonly allowances: Allowances;
  /** The calls that have not ended, in the order in which they were made. */
  readonly pending: readonly ModelCall[];
  /** The signals that no receive has taken, including future ones. */
  readonly signals: readonly Signal[];
  /** When the function has returned or thrown, if it has. */
  readonly endedAt: Span | undefined;
  readonly hasReturned: boolean;
  /** Returns undefined if the run of that call does not exist. */
  childEnd(call: string, node: Child): ChildEnd | undefined;
}

const REJECTION: Outcome = { error: CANCELLED };

export const isLostWait = ({ node, part }: ModelCall): boolean =>
  (node.kind === 'sleep' || node.kind === 'receive') && !part.isAwaited;

export function endingsOf(call: ModelCall, situation: Situation): Ending[] {
  const { node, cancelledAt } = call;
  // It may even come before an older signal that the function asks for at that moment.
  const immediately = cancelledAt ? [{ ...cancelledAt, fromMs: 0, outcome: REJECTION }] : [];
  // "Every later call rejects."
  if (call.isRejected) return immediately;
  const { endedAt, hasReturned } = situation;
  const endings = withKept(call, situation, ownEndings(call, situation, immediately), immediately);
  // The run waits for its calls "except waits that have lost a race", and after a return "not for a child" that has.
  const isLostChild = node.kind === 'child' && hasReturned && cancelledAt !== undefined && call.part.isWithinLoser;
  if (endedAt === undefined || !(isLostChild || isLostWait(call) || call.isLeftOver)) return endings;
  return [{ ...endedAt, fromMs: 0, outcome: REJECTION, isOptional: true }, ...endings];
}

function ownEndings(call: ModelCall, situation: Situation, immediately: Ending[]): Ending[] {
  const { node, cancelledAt } = call;
  switch (node.kind) {
    case 'sleep':
      return cancelledAt
        ? orOnTie(call, timer(call, node.ms, situation), situation, immediately)
        : timer(call, node.ms, situation);
    case 'receive':
      return cancelledAt
        ? orOnTie(call, timer(call, node.timeoutMs, situation), situation, immediately)
        : receiveEndings(call, node, situation);
    case 'reply': {
      const atMs = situation.run.repliedAt.get(call.id);
      return atMs === undefined ? [] : [{ ...instant(atMs), outcome: { value: undefined } }];
    }
    case 'step':
      return stepEndings(call, node, situation, immediately);
    case 'child':
      return childEndings(call, node, situation, immediately);
  }
}

/** Adds to the endings of a cancelled call those of its own that coincide with the cancellation. */
function orOnTie({ cancelledAt }: ModelCall, own: Ending[], { allowances }: Situation, endings: Ending[]): Ending[] {
  const tied = own.filter(({ fromMs }) => fromMs <= cancelledAt!.untilMs + allowances.tieMs);
  return [...endings, ...tied.map((ending) => ({ ...ending, isOptional: true }))];
}

/** "A timer starts when a worker executes its call." */
function timer({ id }: ModelCall, ms: number | undefined, { run }: Situation): Ending[] {
  const startMs = run.timerStarts.get(id);
  return startMs === undefined || ms === undefined ? [] : [{ ...instant(startMs + ms), outcome: { value: undefined } }];
}

const isListening = ({ node, part, cancelledAt }: ModelCall, name: string): boolean =>
  node.kind === 'receive' && node.name === name && part.isAwaited && cancelledAt === undefined;

function receiveEndings(call: ModelCall, { name, timeoutMs }: Receive, situation: Situation): Ending[] {
  const timeout = timer(call, timeoutMs, situation);
  const signal = situation.signals.find((each) => each.name === name);
  if (signal === undefined) return timeout;
  // A receive that has lost takes no signal, but one that was sent in time is still there if it is awaited again.
  const { tieMs } = situation.allowances;
  const ofLoser = timeout
    .filter(({ fromMs }) => signal.atMs >= fromMs - tieMs)
    .map((ending) => ({ ...ending, isOptional: signal.atMs <= ending.untilMs + tieMs }));
  if (!call.part.isAwaited) return ofLoser;
  // "If receives of one name from different turns are open, the latest gets the signal."
  const line = situation.pending.filter((other) => isListening(other, name)).sort((a, b) => b.turn - a.turn);
  const isNext = line.slice(0, line.indexOf(call)).every(({ mayHaveLost }) => mayHaveLost);
  const isOptional = call.mayHaveLost === true && line.at(-1) !== call;
  const taking = isNext ? [{ ...instant(signal.atMs), outcome: { value: signal.value }, signal, isOptional }] : [];
  return [...taking, ...(isOptional ? ofLoser : timeout)];
}

/** Whether the step has no attempt after this one. */
export const isFinal = ({ ending, attempt }: Execution, { attemptsMax }: Step): boolean =>
  ending !== undefined && ending !== 'aborts' && (ending !== 'throws' || attempt >= attemptsMax);

function stepEndings(call: ModelCall, step: Step, situation: Situation, immediately: Ending[]): Ending[] {
  const { run, allowances } = situation;
  const executions = run.log.executions.get(call.id) ?? [];
  const { cancelledAt } = call;
  // Among repeats, only the journal can tell which one counts.
  const last = allowances.repeats
    ? executions.find(({ token }) => token === recordedToken(run, call.id))
    : executions.at(-1);
  if (last?.ending === 'succeeds') return [{ ...instant(last.endMs!), outcome: { value: last.token } }];
  const failure = last && isFinal(last, step) ? [{ ...instant(last.endMs!), outcome: { error: last.token } }] : [];
  if (cancelledAt === undefined) return failure;
  const running = executions.filter(
    ({ endMs }) => endMs !== undefined && endMs >= cancelledAt.fromMs - allowances.tieMs,
  );
  const endings = [...immediately, ...running.map(({ endMs }) => ({ ...instant(endMs!), outcome: REJECTION }))];
  // If its worker has crashed or lost the run, the step ends only when another one continues.
  if (allowances.repeats && executions.length > 0)
    endings.push({ fromMs: cancelledAt.fromMs, untilMs: Number.POSITIVE_INFINITY, outcome: REJECTION });
  // Its limits may be being checked just then.
  else if (step.limits !== undefined)
    endings.push({ ...cancelledAt, untilMs: cancelledAt.untilMs + allowances.lagMs, outcome: REJECTION });
  // That it does not reject while its callback is running is checked with the executions.
  const rejections = endings.map((ending, index) => ({ ...ending, isOptional: index < endings.length - 1 }));
  return orOnTie(call, failure, situation, rejections);
}

function childEndings(call: ModelCall, child: Child, situation: Situation, immediately: Ending[]): Ending[] {
  const end = situation.childEnd(call.id, child);
  if (end === undefined) return immediately;
  if (call.cancelledAt === undefined) return [end];
  return 'value' in end.outcome ? [end] : orOnTie(call, [end], situation, [{ ...end, outcome: REJECTION }]);
}

/** Adds the earlier outcome to the endings of a call. It comes at once, at any place among the older events. */
function withKept(
  call: ModelCall,
  { run, allowances, signals }: Situation,
  own: Ending[],
  rejection: Ending[],
): Ending[] {
  const keeping = run.earlier?.recorded.has(call.id) ? (run.earlier.fates?.get(call.id)?.keeping ?? 'may') : 'never';
  if (keeping === 'never') return own;
  const outcome = run.earlier!.recorded.get(call.id)!;
  const untilMs = call.calledAt.untilMs + allowances.lagMs;
  const kept = { fromMs: 0, untilMs, outcome, isOptional: keeping === 'may', isKept: true };
  if (keeping === 'may') return [kept, ...own];
  // A signal that was sent meanwhile comes before the timeout.
  const sentByMs = (run.timerStarts.get(call.id) ?? call.calledAt.untilMs) + allowances.tieMs;
  const isOvertaken = signals.some(({ name, atMs }) => name === call.node.name && atMs <= sentByMs);
  const others = [...own.filter(({ signal }) => signal !== undefined), ...rejection];
  return [{ ...kept, isOptional: isOvertaken }, ...others.map((ending) => ({ ...ending, isOptional: true }))];
}

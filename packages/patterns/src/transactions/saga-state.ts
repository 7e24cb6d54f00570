/**
 * The state machine of a saga. The state is a fold over the saga's log, and the next action is a function of the state.
 * There is no other state, so recovery after a crash is the same as normal execution.
 *
 *      begun --> forward: started, then done | failed | unknown, step after step ----------------> ended: completed
 *                   |        ^____________________|_________| attempts left
 *                   | turned: refused, out of attempts, cancelled; never after the pivot
 *                   v
 *                back: the same for the compensation of each step that was done, last first -----> ended: compensated
 *
 * A saga is `stuck` when a step that can be neither compensated nor skipped runs out of attempts. It is `resumed` after
 * an operator has intervened.
 */
import type { SagaPlan, SagaScope, SagaStep } from './saga-plan.ts';

export type SagaDirection = 'forward' | 'back';

/** A record in a saga's log. Each is durable before the saga takes its next action. */
export type SagaRecord<I, R> =
  | { readonly kind: 'begun'; readonly input: I }
  /** `attempt` is the number in the idempotency key. It is reused if the previous try's outcome is unknown. */
  | { readonly kind: 'started'; readonly step: string; readonly direction: SagaDirection; readonly attempt: number }
  | { readonly kind: 'done'; readonly step: string; readonly direction: 'forward'; readonly result: R }
  | { readonly kind: 'done'; readonly step: string; readonly direction: 'back' }
  /** The step definitely had no effect. `isFinal` means that it is not retried. */
  | {
      readonly kind: 'failed';
      readonly step: string;
      readonly direction: SagaDirection;
      readonly isFinal: boolean;
      readonly why: string;
    }
  | {
      readonly kind: 'unknown';
      readonly step: string;
      readonly direction: SagaDirection;
      readonly isFinal: boolean;
      readonly why: string;
      /** The runner was shutting down. That is not the step's fault, so this try does not count. */
      readonly isInterrupted?: true;
    }
  /** The saga starts compensating the steps in `undoes`, in that order. A step with an unknown outcome comes first. */
  | { readonly kind: 'turned'; readonly undoes: readonly string[]; readonly why: string }
  | { readonly kind: 'stuck'; readonly step: string; readonly direction: SagaDirection; readonly why: string }
  /** `verdict` is the next record to write. It is stored here in case the writer crashes before writing it. */
  | { readonly kind: 'resumed'; readonly verdict?: SagaRecord<I, R> }
  | { readonly kind: 'ended'; readonly outcome: SagaOutcome };

export type SagaOutcome = 'completed' | 'compensated';

/** The status of the current step's latest try. */
type Last = 'none' | 'started' | 'failed' | 'unknown';

export interface SagaState<I, R> extends SagaScope<I, R> {
  readonly phase: SagaDirection | SagaOutcome;
  /** The completed steps, in order. */
  readonly done: readonly string[];
  /** Steps to be compensated, the next one first. */
  readonly undoes: readonly string[];
  /** The latest forward attempt number of each step. */
  readonly attempts: ReadonlyMap<string, number>;
  readonly last: Last;
  readonly isFinal: boolean;
  readonly attempt: number;
  /** The number of tries of the current step, since the saga reached it or was resumed. */
  readonly starts: number;
  readonly stuck: { readonly step: string; readonly direction: SagaDirection; readonly why: string } | undefined;
  /** The record that the preceding `resumed` record announced, if it has not been written yet. */
  readonly verdict?: SagaRecord<I, R>;
  /** The error message of the current step's latest failure. */
  readonly why: string;
  /** Why the saga started compensating. */
  readonly reason: string;
}

const FRESH = { last: 'none', isFinal: false, attempt: 0, starts: 0, why: '' } as const;

export function begunSaga<I, R>(input: I): SagaState<I, R> {
  const blank = { done: [], undoes: [], stuck: undefined, reason: '' };
  return { input, results: new Map(), attempts: new Map(), phase: 'forward', ...blank, ...FRESH };
}

/** The state after one more record. O(steps). */
export function advanceSaga<I, R>(before: SagaState<I, R>, record: SagaRecord<I, R>): SagaState<I, R> {
  const { verdict: _announced, ...state } = before;
  switch (record.kind) {
    case 'begun':
      return begunSaga(record.input);
    case 'started': {
      const { attempt } = record;
      const attempts = record.direction === 'back' ? state.attempts : new Map(state.attempts).set(record.step, attempt);
      return { ...state, attempts, last: 'started', isFinal: false, attempt, starts: state.starts + 1 };
    }
    case 'done': {
      if (record.direction === 'back') return { ...state, ...FRESH, undoes: state.undoes.slice(1) };
      const results = new Map(state.results).set(record.step, record.result);
      return { ...state, ...FRESH, results, done: [...state.done, record.step] };
    }
    case 'failed':
    case 'unknown': {
      const starts = record.kind === 'unknown' && record.isInterrupted === true ? state.starts - 1 : state.starts;
      return { ...state, last: record.kind, isFinal: record.isFinal, why: record.why, starts };
    }
    case 'turned':
      return { ...state, ...FRESH, phase: 'back', undoes: record.undoes, reason: record.why };
    case 'stuck':
      return { ...state, stuck: { step: record.step, direction: record.direction, why: record.why } };
    case 'resumed':
      return {
        ...state,
        stuck: undefined,
        isFinal: false,
        starts: 0,
        ...(record.verdict && { verdict: record.verdict }),
      };
    case 'ended':
      return { ...state, phase: record.outcome };
  }
}

export type SagaAction<I, R> =
  /** Append this record to the log. */
  | { readonly kind: 'record'; readonly record: SagaRecord<I, R> }
  /** Log a `started` record, then run the step. */
  | {
      readonly kind: 'start';
      readonly step: SagaStep<I, R>;
      readonly direction: SagaDirection;
      readonly attempt: number;
      /** The number of earlier tries. If there were any, back off first. */
      readonly startsBefore: number;
      /** Whether this attempt was tried before with an unknown outcome. */
      readonly isRepeat: boolean;
    }
  | { readonly kind: 'rest' };

/** Returns the saga's next action. If `isCancelled`, it starts compensating where that is still possible. O(steps). */
export function nextSagaAction<I, R>(
  plan: SagaPlan<I, R>,
  state: SagaState<I, R>,
  isCancelled: boolean,
): SagaAction<I, R> {
  if (state.stuck !== undefined || state.phase === 'completed' || state.phase === 'compensated')
    return { kind: 'rest' };
  if (state.verdict !== undefined) return { kind: 'record', record: state.verdict };
  const direction = state.phase;
  const name = direction === 'forward' ? plan.steps[state.done.length]?.name : state.undoes[0];
  if (name === undefined) return ended(direction === 'forward' ? 'completed' : 'compensated');
  const step = plan.step(name);
  const mayTurn =
    direction === 'forward' && (step.kind === 'compensatable' || (step.kind === 'pivot' && !isOpen(state)));
  if (mayTurn && isCancelled) return turned(state, step, 'cancelled');
  if (!state.isFinal && state.starts < plan.attemptsMax(step, direction, isOpen(state))) {
    // Use a new idempotency key only after a failure that definitely had no effect.
    const isRepeat = isOpen(state);
    const attempt = state.attempt + (isRepeat ? 0 : 1);
    return { kind: 'start', step, direction, attempt, startsBefore: state.starts, isRepeat };
  }
  const why = state.why === '' ? 'every attempt was cut short' : state.why;
  if (mayTurn) return turned(state, step, why);
  return { kind: 'record', record: { kind: 'stuck', step: name, direction, why } };
}

/** Whether the current step was started and its outcome is unknown. */
function isOpen({ last }: { readonly last: Last }): boolean {
  return last === 'started' || last === 'unknown';
}

function turned<I, R>(state: SagaState<I, R>, step: SagaStep<I, R>, why: string): SagaAction<I, R> {
  const undoes = state.done.toReversed();
  if (isOpen(state)) undoes.unshift(step.name);
  return { kind: 'record', record: { kind: 'turned', undoes, why } };
}

function ended<I, R>(outcome: SagaOutcome): SagaAction<I, R> {
  return { kind: 'record', record: { kind: 'ended', outcome } };
}

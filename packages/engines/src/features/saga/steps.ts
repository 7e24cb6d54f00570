/** The steps of a saga as the application writes them, and their validation. */
import { type SagaCall, SagaPlan, type SagaScope, type SagaStep, type SagaUndo } from '@quorate/patterns/transactions';
import { EngineError, invalid, shown } from '../../runtime/errors/engine-error.ts';
import { checkAbove, checkFunction, checkKnown, checkName, type Names } from '../../runtime/validation/arguments.ts';

/** What a saga step receives from the coordinator. */
export interface StepTools<Tx> {
  /** Aborts when another instance takes over or this one shuts down. The step then runs again with the same key. */
  readonly signal: AbortSignal;
  /**
   * Runs the step's writes to the backend's own database exactly once per attempt. `fn` runs in a transaction that also
   * stores its result, and not at all after another instance has taken over.
   *
   * Call it at most once per step, with all its writes. Throw a `SagaRefusal` inside `fn`: thrown afterwards, it would
   * not undo the writes. The step does not end until this call has, and a call after the step has ended is rejected.
   */
  once<T>(fn: (tx: Tx) => T | Promise<T>): Promise<T>;
}

/** The second argument of a step's `run`. */
export type StepCall<Tx = never> = SagaCall & StepTools<Tx>;
/** The second argument of a step's `compensate`. */
export type StepUndo<Tx = never> = SagaUndo & StepTools<Tx>;

/** One step of a saga. `I` is the saga's input type, and `R` the result type of its steps. */
export interface Step<Tx = never, I = unknown, R = unknown> {
  /** Identifies the step in the saga's journal. A renamed step counts as a different step. */
  readonly name: string;
  /**
   * Performs the step. Pass `call.key` on as an idempotency key. Throw a `SagaRefusal` for a permanent refusal.
   *
   * An error with `retryable: false` and `outcome: 'not-applied'` counts as a refusal too. If the result cannot be
   * stored, the step is not repeated, and the saga is compensated or becomes stuck. A step that awaits its own saga
   * never ends.
   */
  run(scope: SagaScope<I, R>, call: StepCall<Tx>): R | Promise<R>;
  /** Undoes the step when a later one is refused. It may be called although `run` never took effect. */
  compensate?(scope: SagaScope<I, R>, call: StepUndo<Tx>): unknown;
  /**
   * Overrides the step's role. By default, a step with `compensate` is compensatable. The first step without one is the
   * `pivot`, the last that may be refused. Later steps are `retriable` and must eventually succeed.
   */
  readonly kind?: 'pivot' | 'retriable';
  /**
   * Maximum number of attempts of `run`. Default 3, after which the saga is compensated.
   *
   * Where compensation is impossible (after the pivot, or at a pivot with an unknown outcome), the default is 20, which
   * takes about an hour, and the saga is then stuck. `compensate` always has 20 attempts.
   *
   * A crash during the step uses an attempt, also if the process calls `close()` after an uncaught error.
   */
  readonly attemptsMax?: number;
}

const STEP_PROPERTIES: Names<Step> = { name: true, run: true, compensate: true, kind: true, attemptsMax: true };

/** Rejects unknown properties too, because a misspelt `compensate` would leave a step that is never undone. */
export function checkSteps<Tx, I, R>(steps: readonly Step<Tx, I, R>[]): void {
  if (!Array.isArray(steps)) throw invalid(`steps must be an array, not ${shown(steps)}`);
  for (const step of steps) {
    if (typeof step !== 'object' || step === null) throw invalid(`a step must be an object, not ${shown(step)}`);
    const { name, run, compensate, kind, attemptsMax } = step as Step;
    const what = `step ${checkName(name, 'the name of a step')}`;
    // An instance of a class may have properties of its own.
    if (Object.getPrototypeOf(step) === Object.prototype) checkKnown(what, step, STEP_PROPERTIES);
    checkFunction(`run of ${what}`, run);
    if (compensate !== undefined) checkFunction(`compensate of ${what}`, compensate);
    if (attemptsMax !== undefined) checkAbove(`attemptsMax of ${what}`, attemptsMax, 0);
    if (![undefined, 'compensatable', 'pivot', 'retriable'].includes(kind))
      throw invalid(`kind of ${what} must be 'pivot' or 'retriable', not ${shown(kind)}`);
  }
  // The kernel validates their names and order. This plan is never run.
  planOf(steps, undefined as never);
}

/** The attempts of a step that cannot be compensated, and of a compensation. With their delays they span an hour. */
const PERSISTENT_ATTEMPTS_MAX = 20;

/** How the steps of a plan are called. */
export interface StepCaller<Tx, I, R> {
  run(step: Step<Tx, I, R>, scope: SagaScope<I, R>, call: SagaCall): Promise<R>;
  compensate(step: Step<Tx, I, R>, scope: SagaScope<I, R>, call: SagaUndo): Promise<void>;
}

/** Builds the kernel's plan, deriving the role of each step. Throws if the steps are in an impossible order. */
export function planOf<Tx, I, R>(steps: readonly Step<Tx, I, R>[], caller: StepCaller<Tx, I, R>): SagaPlan<I, R> {
  const pivot = steps.findIndex(({ compensate }) => compensate === undefined);
  const planned = steps.map((step, index): SagaStep<I, R> => {
    const { name, attemptsMax } = step;
    const common = {
      name,
      run: (scope: SagaScope<I, R>, call: SagaCall) => caller.run(step, scope, call),
      ...(attemptsMax !== undefined && { attemptsMax }),
    };
    if (step.compensate === undefined)
      return { ...common, kind: step.kind ?? (index === pivot ? 'pivot' : 'retriable') };
    return { ...common, kind: 'compensatable', compensate: (scope, call) => caller.compensate(step, scope, call) };
  });
  try {
    return new SagaPlan(planned, { insistMax: PERSISTENT_ATTEMPTS_MAX });
  } catch (cause) {
    throw new EngineError('invalid-argument', (cause as Error).message, { cause });
  }
}

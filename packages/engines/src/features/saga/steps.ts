/** What an application says of its sagas, as a plan of the kernel. */
import { fieldOf, reasonOf } from '@quorate/patterns/base';
import { type SagaCall, SagaPlan, type SagaScope, type SagaStep, type SagaUndo } from '@quorate/patterns/transactions';
import { isPermanent, isQuorateError } from '../../runtime/errors/classify.ts';
import { EngineError, invalid, shown } from '../../runtime/errors/engine-error.ts';
import { Operation, type OperationCall } from '../../runtime/tracing/operation.ts';
import { checkAbove, checkFunction, checkKnown, checkName, type Names } from '../../runtime/validation/arguments.ts';
import { checkResult } from '../../runtime/validation/json.ts';
import { awaitAll, warnIfUnfinished } from '../../runtime/validation/results.ts';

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
  /** Performs the step. Pass `call.key` on as an idempotency key. Throw a `SagaRefusal` for a permanent refusal. */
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
   */
  readonly attemptsMax?: number;
}

const STEP_KNOWN: Names<Step> = { name: true, run: true, compensate: true, kind: true, attemptsMax: true };

/** A `compensate` that is misspelt would make a step of it that is never undone. */
export function checkSteps<Tx, I, R>(steps: readonly Step<Tx, I, R>[]): void {
  if (!Array.isArray(steps)) throw invalid(`steps must be an array, not ${shown(steps)}`);
  for (const step of steps) {
    if (typeof step !== 'object' || step === null) throw invalid(`a step must be an object, not ${shown(step)}`);
    const { name, run, compensate, kind, attemptsMax } = step as Step;
    const what = `step ${checkName(name, 'the name of a step')}`;
    // What is made of a class may have more to itself.
    if (Object.getPrototypeOf(step) === Object.prototype) checkKnown(what, step, STEP_KNOWN);
    checkFunction(`run of ${what}`, run);
    if (compensate !== undefined) checkFunction(`compensate of ${what}`, compensate);
    if (attemptsMax !== undefined) checkAbove(`attemptsMax of ${what}`, attemptsMax, 0);
    if (![undefined, 'compensatable', 'pivot', 'retriable'].includes(kind))
      throw invalid(`kind of ${what} must be 'pivot' or 'retriable', not ${shown(kind)}`);
  }
}

/** Together with the pauses between them: whom a step calls may be away for an hour. */
const INSIST_MAX = 20;

export interface CallTools<Tx> extends StepTools<Tx> {
  /** Calls the step when it is its turn. */
  begin<T>(work: () => T | Promise<T>): Promise<T>;
  /** Its `once` is done, or under way. */
  mayHaveWritten(): boolean;
  /** Refuses further `once`, and waits for those under way: what they write must not come after the next attempt, or after the undoing. */
  end(): Promise<unknown>;
  /** Told what the call has failed with. */
  failed(error: unknown): void;
}

export type ToolsOf<Tx> = (key: string) => CallTools<Tx>;

/** Whose steps they are, for those who look on. */
export type SagasNamed = Pick<OperationCall<'saga.step'>, 'engine' | 'name'>;

const OPERATION = new Operation('saga.step');

/**
 * An error that says `not-applied` speaks of one call within the step, not of what the step has done before. Believed, it would let the next attempt do that again
 * under a new key, and nobody would undo it. So that of a lock, a limit or a breaker is never believed, and after `once` has written, only a refusal of the application's own.
 */
function ofWholeStep(error: unknown): unknown {
  const [outcome, retryable] = [fieldOf(error, 'outcome'), fieldOf(error, 'retryable')];
  const isRefusal = retryable === false && !isQuorateError(error);
  const mayPass = retryable === false && !isPermanent(error);
  if (!mayPass && (outcome !== 'not-applied' || isRefusal)) return error;
  return Object.assign(new Error(reasonOf(error), { cause: error }), {
    outcome: 'unknown',
    retryable: mayPass || retryable,
  });
}

/** What a step gives, so that the journal can keep it. An error of one that is cut off says nothing of the step: it goes on elsewhere. */
async function outcome<Tx, R>(
  step: { readonly name: string },
  { begin, mayHaveWritten, end, failed, ...tools }: CallTools<Tx>,
  work: (tools: StepTools<Tx>) => R | Promise<R>,
): Promise<R> {
  let result: R;
  try {
    try {
      result = await awaitAll(await begin(() => work(tools)));
    } finally {
      await end();
    }
  } catch (error) {
    failed(error);
    if (tools.signal.aborted)
      throw Object.assign(new Error('the step was interrupted on this instance', { cause: tools.signal.reason }), {
        name: 'AbortError',
      });
    throw isQuorateError(error) || mayHaveWritten() ? ofWholeStep(error) : error;
  }
  try {
    warnIfUnfinished('a saga step', result, true);
    // Later steps get it as they would after a crash, and all who ask for the end as those who come later.
    return result === undefined
      ? result
      : (JSON.parse(checkResult(step, `the result of step ${step.name}`, result)) as R);
  } catch (cause) {
    // It has been done, and will not be better the next time.
    throw new EngineError('invalid-argument', (cause as Error).message, { cause, outcome: 'unknown' });
  }
}

/** What a step changes in it is in no journal: later ones would see it only unless there is a crash. */
const ownCopy = <I, R>(scope: SagaScope<I, R>): SagaScope<I, R> => structuredClone(scope);

export function planOf<Tx, I, R>(
  steps: readonly Step<Tx, I, R>[],
  toolsOf: ToolsOf<Tx>,
  sagas: SagasNamed,
): SagaPlan<I, R> {
  const observed = <T>(
    step: string,
    direction: 'forward' | 'back',
    { key, attempt }: SagaCall,
    work: () => Promise<T>,
  ): Promise<T> => (OPERATION.isObserved ? OPERATION.trace({ ...sagas, step, direction, key, attempt }, work) : work());
  const pivot = steps.findIndex(({ compensate }) => compensate === undefined);
  const planned = steps.map((step, index): SagaStep<I, R> => {
    const { name, attemptsMax } = step;
    const shared = {
      name,
      run(scope: SagaScope<I, R>, call: SagaCall): Promise<R> {
        const run = (): Promise<R> =>
          outcome(step, toolsOf(call.key), (tools) => step.run(ownCopy(scope), { ...call, ...tools }));
        return observed(name, 'forward', call, run);
      },
      ...(attemptsMax === undefined ? {} : { attemptsMax }),
    };
    if (step.compensate === undefined)
      return { ...shared, kind: step.kind ?? (index === pivot ? 'pivot' : 'retriable') };
    const compensate = async (scope: SagaScope<I, R>, call: SagaUndo): Promise<void> => {
      const undo = async (tools: StepTools<Tx>): Promise<void> =>
        warnIfUnfinished(
          'a saga step',
          await awaitAll(await step.compensate!(ownCopy(scope), { ...call, ...tools })),
          true,
        );
      await observed(name, 'back', call, () => outcome(step, toolsOf(call.key), undo));
    };
    return { ...shared, kind: 'compensatable', compensate };
  });
  try {
    return new SagaPlan(planned, { insistMax: INSIST_MAX });
  } catch (cause) {
    throw new EngineError('invalid-argument', (cause as Error).message, { cause });
  }
}

/** The steps with which a saga was begun, for those that were changed since. */
export interface Edition {
  readonly version: number;
  readonly steps: readonly string[];
}

/** Going on with other steps than it was begun with would leave some out, or do some twice. */
export class StrangeEdition extends EngineError {
  /** The same for all sagas that were begun with it. */
  readonly edition: string;

  constructor(name: string, id: string, { version, steps }: Edition) {
    const message = `saga ${id} of ${name} was started with version ${version} and steps ${steps.join(', ')}, which this program does not define: pass those steps as before: { ${version}: [ … ] } until such sagas have finished, and use a version other than ${version} for the current steps`;
    super('mismatch', message);
    this.edition = JSON.stringify([version, steps]);
  }
}

/** Adapts the application's steps to the catalogue's saga kernel. */

import { fieldOf, reasonOf } from '@quorate/patterns/base';
import type { SagaCall, SagaDirection, SagaPlan, SagaScope } from '@quorate/patterns/transactions';
import { isPermanent, isQuorateError } from '../../runtime/errors/classify.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { StoredWork } from '../../runtime/handlers/work-hooks.ts';
import { cloneValue, storedCopy } from '../../runtime/values/format.ts';
import { RECORD_MAX_BYTES } from '../../runtime/values/size.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import type { BegunEntry } from './journal.ts';
import type { SagaDefinition } from './saga-definition.ts';
import { StepAttempt, type StepFindings } from './step-attempt.ts';
import { planOf, type Step, type StepTools } from './steps.ts';

/** Returns the plan of saga `id`, whose steps run under `lease`. Throws if this program lacks those steps. */
export function planFor<Tx, I, R>(
  definition: SagaDefinition<Tx, I, R>,
  id: string,
  started: BegunEntry<I>,
  lease: LockHandle<Tx>,
  findings: StepFindings = { onceKeys: new Set() },
): SagaPlan<I, R> {
  const { context, reporter } = definition;
  const attempt = <T>(step: Step<Tx, I, R>, direction: SagaDirection, call: SagaCall, work: Work<Tx, T>): Promise<T> =>
    reporter.observe(id, step.name, direction, call, async () => {
      const described = describeStep(definition.name, id, started, {
        step: step.name,
        direction,
        attempt: call.attempt,
      });
      const result = await outcomeOf(new StepAttempt(context, lease, call.key, findings), described, work);
      // The result of a compensation is not stored.
      return direction === 'back' ? (undefined as T) : storable(step, result);
    });
  return planOf(definition.stepsOf(id, started), {
    run: (step, scope, call) => attempt(step, 'forward', call, (tools) => step.run(copy(scope), { ...call, ...tools })),
    compensate: (step, scope, call) =>
      attempt(step, 'back', call, (tools) => step.compensate!(copy(scope), { ...call, ...tools })) as Promise<void>,
  });
}

export function describeStep(
  name: string,
  id: string,
  { context }: BegunEntry<unknown>,
  { step, direction, attempt }: { readonly step: string; readonly direction: SagaDirection; readonly attempt: number },
): StoredWork {
  return { kind: 'saga', name, id, step, attempt, context, ...(direction === 'back' && { isCompensation: true }) };
}

type Work<Tx, T> = (tools: StepTools<Tx>) => T | Promise<T>;

/** A step's changes to its scope are not journalled, so later steps would see them only if there was no crash. */
const copy = <I, R>(scope: SagaScope<I, R>): SagaScope<I, R> => cloneValue(scope);

/** Runs an attempt, and makes sure that the kernel draws the right conclusion from its error. */
async function outcomeOf<Tx, T>(attempt: StepAttempt<Tx>, described: StoredWork, work: Work<Tx, T>): Promise<T> {
  try {
    return await attempt.run(described, work);
  } catch (error) {
    const { signal } = attempt;
    // The error of an interrupted step says nothing about the step, which continues elsewhere.
    if (signal.aborted) {
      const interruption = new Error('the step was interrupted on this instance', { cause: signal.reason });
      throw Object.assign(interruption, { name: 'AbortError' });
    }
    throw isQuorateError(error) || attempt.mayHaveWritten ? asErrorOfWholeStep(error) : error;
  }
}

/**
 * `not-applied` describes one call within a step, not what the step did before that call. If the kernel believed it,
 * the next attempt would repeat those effects under a new key, and they would never be compensated. So it is never
 * believed of a Quorate call, and after `once` has written, only of a permanent refusal by the application.
 */
function asErrorOfWholeStep(error: unknown): unknown {
  const [outcome, retryable] = [fieldOf(error, 'outcome'), fieldOf(error, 'retryable')];
  const isRefusal = retryable === false && !isQuorateError(error);
  const isFinalForOneCall = retryable === false && !isPermanent(error);
  if (!isFinalForOneCall && (outcome !== 'not-applied' || isRefusal)) return error;
  const details = { outcome: 'unknown', retryable: isFinalForOneCall || retryable };
  return Object.assign(new Error(reasonOf(error), { cause: error }), details);
}

/** Returns a result as it will be stored, so that later steps and callers see the same value with and without a crash. */
function storable<T>(step: { readonly name: string }, result: T): T {
  try {
    return storedCopy(`the result of step ${step.name}`, result, {
      maxBytes: RECORD_MAX_BYTES,
      dropsMethods: true,
    }) as T;
  } catch (cause) {
    // The step has had its effect, and another attempt would fail in the same way.
    throw new EngineError('invalid-argument', (cause as Error).message, { cause, outcome: 'unknown' });
  }
}

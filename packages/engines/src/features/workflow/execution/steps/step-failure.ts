/** Decides what follows an attempt of a step, a transaction or a compensation that has failed. */

import { fieldOf, reasonOf } from '@quorate/patterns/base';
import { describeWorkflowCall, type WorkflowCallEvent } from '@quorate/patterns/workflow';
import { backoff } from '../../../../runtime/async/retry.ts';
import { isBackendDown, isPermanent, isQuorateError, requestedDelayMs } from '../../../../runtime/errors/classify.ts';
import { isEngineError } from '../../../../runtime/errors/engine-error.ts';
import type { ErrorDetails } from '../../../../runtime/errors/error-details.ts';
import { decideRetry } from '../../../../runtime/errors/retry-decision.ts';
import { guardedDelay } from '../../../../runtime/handlers/listeners.ts';
import type { StoredWork } from '../../../../runtime/handlers/work-hooks.ts';
import type { Definition } from '../../definition/options.ts';
import type { StepRequest, Task } from '../function/function-host.ts';
import { detailsOfThrown } from '../function/original-errors.ts';

const ATTEMPTS_MAX = 3;
/** The most attempts of a compensation. With their delays, they span about an hour. */
const COMPENSATION_ATTEMPTS_MAX = 20;
/**
 * Some failures, such as an outage, do not count towards `attemptsMax`. Once a call has spent this long in retry delays
 * for those failures, they do count.
 */
const DEFERRED_MAX_MS = 86_400_000;
/**
 * After a failure that does not count as an attempt, the retry delay is at least this fraction of the sum of the
 * earlier delays of that kind. A day of those failures then takes only a few hundred journal entries.
 */
const DEFERRED_FRACTION = 0.05;
const DEFERRED_MIN_MS = 10;
/**
 * How many errors of a `cause` chain are checked for a conflict or an outage. ORMs and `retry()` wrap the original
 * error in errors of their own.
 */
const CAUSES_MAX = 4;

export interface FailedAttempt {
  readonly definition: Definition;
  readonly work: StoredWork;
  readonly task: Task;
  readonly request: StepRequest;
  readonly isCancelled: boolean;
}

/** Whether the database has rolled back a transaction because of another one. */
export function isConflict({ context }: Definition, thrown: unknown): boolean {
  return causesOf(thrown).some(
    (error) =>
      (isEngineError(error) && error.reason === 'serialization-failure') ||
      context.backend.transactions?.faultOf(error) === 'conflict',
  );
}

/**
 * Returns the journal event for a failed attempt. Warns if the attempt will be retried, because the function does not
 * see that failure.
 */
export function eventAfter(failed: FailedAttempt, thrown: unknown): WorkflowCallEvent<ErrorDetails> {
  const { definition, work, task, request } = failed;
  const { context, name, attempts } = definition;
  const error = detailsOfThrown(thrown);
  // `isRefused` means that the step had no effect, which a permanent error can declare with `outcome: 'not-applied'`.
  // Quorate's own errors do not count: their `outcome` covers one Quorate call, and not the step's earlier work.
  const isRefused = isPermanent(thrown) && fieldOf(thrown, 'outcome') === 'not-applied' && !isQuorateError(thrown);
  if (failed.isCancelled) return { kind: 'abandoned', error, ...(isRefused && { isRefused }) };
  const isCompensation = request.call.type === 'compensation';
  const attemptsMax = isCompensation
    ? COMPENSATION_ATTEMPTS_MAX
    : (task.attempts?.attemptsMax ?? attempts.attemptsMax ?? ATTEMPTS_MAX);
  const isDeferred = request.deferredMs < DEFERRED_MAX_MS && usesNoAttempt(failed, thrown);
  const decision = isDeferred
    ? ({ kind: 'retry', delayMs: deferralMs(failed, thrown) } as const)
    : decideRetry(thrown, { hasAttemptsLeft: request.attempt < attemptsMax, delayMs: () => delayMs(failed, thrown) });
  if (decision.kind === 'give-up')
    return isCompensation ? { kind: 'retry', error } : { kind: 'failed', error, ...(isRefused && { isRefused }) };
  // The warning does not say that a retry will follow, because the call may be cancelled first.
  const what = `${describeWorkflowCall(request.call)} of workflow ${name}`;
  const count = isDeferred ? 'without using an attempt' : `in attempt ${request.attempt} of ${attemptsMax}`;
  const message = `${what} failed in run ${work.id}, ${count}: ${reasonOf(thrown)}`;
  context.warnings.once('QUORATE_WORKFLOW', message, {
    key: `${what} ${error.message}`,
    error,
    work: context.hooks.fieldsOf(work),
  });
  const untilMs = Math.floor(context.serverClock.now() + decision.delayMs);
  return { kind: 'retry', error, untilMs, ...(isDeferred && { isDeferred }) };
}

function usesNoAttempt({ definition, task }: FailedAttempt, thrown: unknown): boolean {
  if (isBackendDown(thrown)) return true;
  if (isPermanent(thrown)) return false;
  if (requestedDelayMs(thrown) > 0 || isConflict(definition, thrown)) return true;
  // A database driver's error counts as an outage only in `wf.transaction()`. In a step, it may come from a database
  // other than the backend.
  const transactions = task.type === 'transaction' ? definition.context.backend.transactions : undefined;
  return causesOf(thrown).some((error) => isBackendDown(error) || transactions?.faultOf(error) === 'outage');
}

function causesOf(thrown: unknown): unknown[] {
  const causes = [];
  for (let error = thrown; error !== undefined && causes.length < CAUSES_MAX; error = fieldOf(error, 'cause'))
    causes.push(error);
  return causes;
}

function deferralMs(failed: FailedAttempt, thrown: unknown): number {
  const leastMs = Math.max(DEFERRED_MIN_MS, failed.request.deferredMs * DEFERRED_FRACTION);
  return Math.ceil(Math.max(leastMs, delayMs(failed, thrown), requestedDelayMs(thrown)));
}

function delayMs({ definition, task, request: { call, attempt } }: FailedAttempt, error: unknown): number {
  const { context, name, attempts } = definition;
  const retryDelayMs = task.attempts?.retryDelayMs ?? attempts.retryDelayMs;
  const defaultDelayMs = backoff(context.env, { baseMs: 1000, capMs: 300_000, jitter: { kind: 'around', part: 0.25 } });
  const owner = `${describeWorkflowCall(call)} of workflow ${name}`;
  return guardedDelay(context.warnings, 'QUORATE_WORKFLOW', owner, retryDelayMs, defaultDelayMs)(attempt, error);
}

/** Decides what follows an attempt of a step, a transaction or a compensation that has failed. */

import { fieldOf, reasonOf } from '@quorate/patterns/base';
import { describeWorkflowCall, type WorkflowCallEvent } from '@quorate/patterns/workflow';
import { backoff } from '../../../runtime/async/retry.ts';
import { isBackendDown, isPermanent, isQuorateError, requestedDelayMs } from '../../../runtime/errors/classify.ts';
import { isEngineError } from '../../../runtime/errors/engine-error.ts';
import type { ErrorDetails } from '../../../runtime/errors/error-details.ts';
import { decideRetry } from '../../../runtime/errors/retry-decision.ts';
import { guardedDelay } from '../../../runtime/handlers/listeners.ts';
import type { Definition } from '../options.ts';
import type { StepRequest, Task } from './function-host.ts';
import { detailsOfThrown } from './original-errors.ts';

const ATTEMPTS_MAX = 3;
/** The attempts of a compensation. With their delays, they span about an hour. */
const COMPENSATION_ATTEMPTS_MAX = 20;
/** Once a call has waited this long after failures that use no attempt, they do use one. */
const DEFERRED_MAX_MS = 86_400_000;
/**
 * The wait after a failure that uses no attempt is at least this fraction of the earlier such waits, so that a day of
 * them takes a few hundred entries.
 */
const DEFERRED_FRACTION = 0.05;
const DEFERRED_MIN_MS = 10;
/** ORMs and `retry()` wrap the error that matters. */
const CAUSES_MAX = 4;

export interface FailedAttempt {
  readonly definition: Definition;
  readonly runId: string;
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

/** Returns the entry for the attempt, and warns of a failure that the function does not see. */
export function eventAfter(failed: FailedAttempt, thrown: unknown): WorkflowCallEvent<ErrorDetails> {
  const { definition, runId, task, request } = failed;
  const { context, name, attempts } = definition;
  const error = detailsOfThrown(thrown);
  // The outcome of a Quorate call says nothing about what the step did before that call.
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
  // The warning promises no retry, because the call may be cancelled first.
  const what = `${describeWorkflowCall(request.call)} of workflow ${name}`;
  const count = isDeferred ? 'without using an attempt' : `in attempt ${request.attempt} of ${attemptsMax}`;
  const message = `${what} failed in run ${runId}, ${count}: ${reasonOf(thrown)}`;
  context.warnings.once('QUORATE_WORKFLOW', message, { key: `${what} ${error.message}`, error });
  const untilMs = Math.floor(context.serverClock.now() + decision.delayMs);
  return { kind: 'retry', error, untilMs, ...(isDeferred && { isDeferred }) };
}

function usesNoAttempt({ definition, task }: FailedAttempt, thrown: unknown): boolean {
  if (isBackendDown(thrown)) return true;
  if (isPermanent(thrown)) return false;
  if (requestedDelayMs(thrown) > 0 || isConflict(definition, thrown)) return true;
  // Outside a transaction, a driver's error may come from another database.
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

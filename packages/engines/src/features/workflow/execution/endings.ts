/** Turns the end of a run into the outcome of its job, and reports it in warnings and traces. */

import { reasonOf } from '@quorate/patterns/base';
import { describeWorkflowCall } from '@quorate/patterns/workflow';
import type { ClaimedQueueJob, QueueOutcome } from '../../../ports/queue-store.ts';
import { backoffSeconds } from '../../../runtime/async/retry.ts';
import { EngineError, invalid, truncate } from '../../../runtime/errors/engine-error.ts';
import { errorDetailsOf, errorFromDetails } from '../../../runtime/errors/error-details.ts';
import { Operation } from '../../../runtime/tracing/operation.ts';
import { FINAL_ERROR, STORED_ERROR, type WithFinalError } from '../../queue/worker/hooks.ts';
import { VALUE_MAX_BYTES as JOB_MAX_BYTES } from '../../queue-jobs/new-jobs.ts';
import { warnOfMissedDeadline } from '../control/deadline.ts';
import { failureText, isMissedDeadline, type RunFailure, stuckText } from '../storage/format/outcome.ts';
import type { Outcome } from '../storage/format/run.ts';
import { type Defect, describeDefect, type FunctionHost } from './function/function-host.ts';
import { detailsOfThrown, originalOf } from './function/original-errors.ts';
import type { ClaimedRun, Journal } from './journal/journal.ts';
import type { Postponed } from './journal/persist.ts';

const END = new Operation('workflow.end');
const STUCK = new Operation('workflow.stuck');

const ERROR_MAX_LENGTH = 2000;
/**
 * The maximum number of attempts of a run whose codec, schema or `around` hook throws. With delays of up to five
 * minutes, the attempts span about an hour.
 */
const CALLBACK_ATTEMPTS_MAX = 20;
const CALLBACK_DELAY_MAX_MS = 300_000;
const POSTPONED_MIN_MS = 1000;
const POSTPONED_MAX_MS = 60_000;

type Run = Pick<ClaimedRun, 'definition' | 'id' | 'describe'>;

export function finishedOutcome(
  { definition: { context, name }, id, describe }: Run,
  { outcome, isCancelled }: { readonly outcome: Outcome; readonly isCancelled: boolean },
): QueueOutcome & { readonly kind: 'complete' } & WithFinalError {
  const error = outcome.kind === 'failed' ? outcome.error : undefined;
  const isFailure = error !== undefined && (!isCancelled || isMissedDeadline(error));
  if (END.isObserved) {
    const call = { engine: context.backend.name, name, id, isInterrupted: isCancelled && !isFailure };
    END.begin(call)(error && errorFromDetails(error));
  }
  if (outcome.kind === 'done')
    return { kind: 'complete', result: context.values.encodeResult('the result', outcome.value, JOB_MAX_BYTES) };
  if (!isCancelled) {
    const message = `run ${id} of workflow ${name} has failed: ${outcome.error.message}`;
    context.warnings.once('QUORATE_WORKFLOW', message, {
      key: `failed ${name} ${outcome.error.message}`,
      error,
      work: context.hooks.fieldsOf(describe(), 'failed'),
    });
  } else if (isFailure) warnOfMissedDeadline(context, describe(), outcome.error);
  const failure: RunFailure = { state: isCancelled ? 'cancelled' : 'failed', error: outcome.error };
  const ended = { kind: 'complete', result: failureText(context.values, failure), isAbandoned: true } as const;
  return { ...ended, hasFailed: !isCancelled, ...(isFailure && { [FINAL_ERROR]: originalOf(outcome.error) }) };
}

export function stuckOutcome(
  { definition: { context, name }, id, describe }: Run,
  defect: Defect,
): QueueOutcome & WithFinalError {
  const text = truncate(describeDefect(defect), ERROR_MAX_LENGTH);
  const message = `run ${id} of workflow ${name} is stuck until it is redriven: ${text}`;
  context.warnings.emit('QUORATE_WORKFLOW', message, defect.error, context.hooks.fieldsOf(describe(), 'stuck'));
  const error = new EngineError('invalid-argument', message, { cause: defect.error && errorFromDetails(defect.error) });
  if (STUCK.isObserved) STUCK.begin({ engine: context.backend.name, name, id })(error);
  const original = defect.error === undefined ? error : originalOf(defect.error);
  return {
    kind: 'fail',
    error: context.values.encodeText(stuckText(text, defect.error)),
    [FINAL_ERROR]: original,
    [STORED_ERROR]: defect.error ?? { name: 'Error', message: text },
  };
}

/**
 * Returns the outcome that releases a run for a later retry, after the backend has temporarily refused a write to the
 * run's parent or child. Each retry adds a note to the journal. To keep these notes few, the delay grows with the time
 * that the run has already waited.
 */
export function postponedOutcome(
  { definition: { context, name }, id, describe, journal }: Run & { readonly journal: Journal },
  { message: why, cause: error }: Postponed,
): QueueOutcome {
  const message = `run ${id} of workflow ${name} waits until it can write to its child or parent: ${why}`;
  context.warnings.once('QUORATE_WORKFLOW', message, {
    key: `postponed ${name} ${why}`,
    error,
    work: context.hooks.fieldsOf(describe()),
  });
  return postponement(journal, context.serverClock.now() - (journal.progressAtMs ?? Number.POSITIVE_INFINITY));
}

/** Returns the outcome that releases a run without using an attempt. The delay grows with the time already waited. */
export function postponement(journal: Journal, waitedMs: number): QueueOutcome {
  const delayMs = Math.ceil(Math.min(Math.max(POSTPONED_MIN_MS, waitedMs / 4), POSTPONED_MAX_MS));
  return { kind: 'release', delayMs, yieldsSlot: true, follows: journal.follows };
}

/**
 * Returns the outcome that retries a run whose codec, schema or `around` hook has thrown. After `CALLBACK_ATTEMPTS_MAX`
 * failures, the outcome makes the run stuck instead, so that a lasting error does not go unnoticed.
 */
export function callbackOutcome(run: Run, { attempt, crashes }: ClaimedQueueJob, error: unknown): QueueOutcome {
  const { context, name } = run.definition;
  const [failures, why] = [attempt - crashes, truncate(reasonOf(error), ERROR_MAX_LENGTH)];
  if (failures >= CALLBACK_ATTEMPTS_MAX) return stuckOutcome(run, { why, error: detailsOfThrown(error) });
  const message = `run ${run.id} of workflow ${name} will be retried: ${why}`;
  context.warnings.once('QUORATE_WORKFLOW', message, {
    key: `callback ${name} ${why}`,
    error,
    work: context.hooks.fieldsOf(run.describe()),
  });
  const delayMs = backoffSeconds(context.env, failures, CALLBACK_DELAY_MAX_MS);
  return { kind: 'retry', error: context.values.encodeText(why), delayMs };
}

/**
 * Warns of a call that the workflow function never awaited, and of a rejection that it never handled. Call this only
 * after the function has ended. Until then, the function could still await the call or handle the rejection.
 */
export function warnOfLeftovers({ definition: { context, name }, id }: Run, host: FunctionHost): void {
  const run = `run ${id} of workflow ${name}`;
  const call = host.leftBehind;
  if (call !== undefined) {
    const message = `${run} returned without awaiting ${describeWorkflowCall(call)}, which was cancelled: await it if it must happen, or use wf.race() if it may lose a race`;
    context.warnings.once('QUORATE_WORKFLOW', message, { key: `unawaited ${name} ${call.name}` });
  }
  for (const error of host.unhandled.slice(0, 1)) {
    const message = `${run} left a rejection unhandled: ${reasonOf(error)}`;
    context.warnings.once('QUORATE_WORKFLOW', message, { key: `unhandled ${name} ${reasonOf(error)}`, error });
  }
}

/**
 * Reports a defect of a suspended run, by posting a message that makes the run stuck when any worker claims it. A
 * failed post is ignored, because the next replay finds the defect again.
 *
 * @param position A number that identifies how far the run has progressed. It is part of the message's id, so that
 * repeated reports from the same point count as one.
 */
export function reportDefect(
  { definition: { context }, store }: Pick<ClaimedRun, 'definition' | 'store'>,
  jobId: string,
  position: number,
  { why, error = errorDetailsOf(invalid(why)) }: Defect,
): void {
  if (context.shutdown.closing.aborted) return;
  const atMs = Math.round(context.serverClock.now());
  store.post(jobId, { kind: 'defect', id: `defect ${position}`, why, error, atMs }).catch(() => {});
}

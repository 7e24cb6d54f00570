/**
 * The option `deadlineMs` of a run. The run's worker cancels the run at the deadline. A run that no worker can claim is
 * handled in deadline-timers.ts.
 */
import type { Context } from '../../../runtime/context.ts';
import type { ErrorDetails } from '../../../runtime/errors/error-details.ts';
import type { StoredWork } from '../../../runtime/handlers/work-hooks.ts';
import { checkAbove, clampDuration } from '../../../runtime/validation/arguments.ts';
import { dueOf } from '../../queue-jobs/new-jobs.ts';
import type { WorkflowStartOptions } from '../definition/options.ts';
import { DEADLINE_MISSED } from '../storage/format/outcome.ts';
import { abortError, type RunData } from '../storage/format/run.ts';

/** Computes a run's deadline. `deadlineMs` counts from when the run is due, after any `delayMs` or `runAt`. */
export function deadlineOf(
  nowMs: number,
  options: Pick<WorkflowStartOptions, 'deadlineMs' | 'delayMs' | 'runAt'>,
): RunData['deadline'] {
  if (options.deadlineMs === undefined) return undefined;
  const ms = clampDuration(checkAbove('deadlineMs', options.deadlineMs, 0));
  const { delayMs, runAtMs = 0 } = dueOf(options);
  return { atMs: Math.ceil(Math.max(nowMs + delayMs, runAtMs) + ms), ms };
}

export function deadlineError(workflow: string, id: string, ms: number): ErrorDetails {
  const error = abortError('cancelled', workflow, id);
  const message = `${error.message}, because it took longer than its deadlineMs of ${ms}`;
  return { ...error, message, fields: { reason: DEADLINE_MISSED } };
}

export function warnOfMissedDeadline(
  { warnings, hooks }: Context<unknown>,
  run: StoredWork,
  error: ErrorDetails,
): void {
  const work = hooks.fieldsOf(run, 'failed');
  warnings.once('QUORATE_WORKFLOW', error.message, { key: `deadline ${run.name}`, error, work });
}

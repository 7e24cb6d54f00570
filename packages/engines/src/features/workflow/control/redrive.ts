/**
 * Redrives a run, which lets a stuck or finished run continue. A redrive only stores the caller's choices in the run's
 * payload. The worker that claims the run next computes the redrive's plan from those choices, and stores the plan in
 * the journal.
 */

import type { RedriveChoices } from '@quorate/patterns/workflow';
import type { StoredQueueJob } from '../../../ports/queue-store.ts';
import { invalid, shown } from '../../../runtime/errors/engine-error.ts';
import { checkName } from '../../../runtime/validation/arguments.ts';
import type { WorkflowRedriveOptions } from '../definition/options.ts';
import { nextEpochOf } from '../storage/format/generations.ts';
import { isFinished, JOB_STATES, stateOf } from '../storage/format/outcome.ts';
import { payloadOf, type Redrive } from '../storage/format/run.ts';
import { unmarkRun } from '../storage/held-runs.ts';
import type { RunStore } from '../storage/run-store.ts';
import { deadlineOf } from './deadline.ts';
import { withLaterRun } from './redrive-order.ts';
import { type Proposal, proposeRedrive, proposeResumption } from './redrive-plan.ts';

export function checkRedrive({ fromStep, state, afterUndone, calls, outOfOrder }: WorkflowRedriveOptions): void {
  if (fromStep !== undefined) checkName(fromStep, 'fromStep');
  if (state !== undefined && !Object.hasOwn(JOB_STATES, state))
    throw invalid(`state must be one of ${Object.keys(JOB_STATES).join(', ')}, not ${shown(state)}`);
  if (afterUndone !== undefined && afterUndone !== 'keep' && afterUndone !== 'repeat')
    throw invalid(`afterUndone must be "keep" or "repeat", not ${shown(afterUndone)}`);
  if (calls !== undefined && calls !== 'failed') throw invalid(`calls must be "failed", not ${shown(calls)}`);
  if (outOfOrder !== undefined && typeof outOfOrder !== 'boolean')
    throw invalid(`outOfOrder must be true or false, not ${shown(outOfOrder)}`);
}

/** Plans a redrive without changing anything. Returns undefined if the run's state does not allow this redrive. */
export async function proposalFor(
  store: RunStore,
  jobId: string,
  options: WorkflowRedriveOptions,
): Promise<Proposal | undefined> {
  checkRedrive(options);
  const job = await store.job(jobId);
  const state = job && stateOf(job);
  if (job === undefined || !(isFinished(job) || state === 'stuck') || state !== (options.state ?? state))
    return undefined;
  if (options.fromStep === undefined && state !== 'failed' && state !== 'stuck') return undefined;
  const run = store.view(job);
  const entries = await run.outline();
  const hasFailure = entries.at(-1)?.kind === 'paused' || options.calls === 'failed';
  const isRedriven = options.fromStep !== undefined || state === 'failed' || (hasFailure && !(await run.isCancelled()));
  const proposal = isRedriven ? await proposeRedrive(store, job, entries, options) : proposeResumption(job);
  return withLaterRun(store, proposal, options.outOfOrder === true);
}

/**
 * Performs the redrive that `proposalFor` has planned. The caller must have checked that the proposal has no refusal.
 * Returns false if the run has changed since it was planned.
 */
export async function applyProposal(store: RunStore, { job, choices, plan, isIdle }: Proposal): Promise<boolean> {
  const isApplied = await (choices === undefined ? store.redrive(job.id) : reopen(store, job, choices));
  if (isApplied) await unmarkRun(store, job);
  if (isApplied && isIdle) {
    const message = `run ${payloadOf(job).id} of workflow ${store.workflow} was redriven. ${plan.summary}`;
    store.context.warnings.emit('QUORATE_WORKFLOW', message);
  }
  return isApplied;
}

/**
 * Redrives a finished child as part of its parent's redrive.
 *
 * @param wanted The payload with which the parent would start the child now. The input in it may have changed.
 * @param epoch The epoch to use instead of a new one. The caller passes the epoch of an earlier redrive of the child to
 * repeat that redrive, after a failover has lost it from the parent's history.
 */
export function redriveChild(
  store: RunStore,
  job: StoredQueueJob,
  wanted: string,
  { afterUndone, calls }: RedriveChoices,
  epoch?: number,
): Promise<boolean> {
  const { parent, input, $input } = payloadOf({ data: wanted });
  const hasRestarted = store.view(job).hasDroppedJournal;
  return reopen(store, job, { afterUndone, calls, epoch }, hasRestarted ? { parent } : { parent, input, $input });
}

async function reopen(
  store: RunStore,
  job: StoredQueueJob,
  terms: RedriveChoices & { readonly epoch?: number | undefined },
  changes: object = {},
): Promise<boolean> {
  const { serverClock } = store.context;
  const run = store.view(job);
  const before = run.data;
  const messages = await run.countMessages();
  await serverClock.refresh();
  const redrive: Redrive = { ...terms, epoch: terms.epoch ?? nextEpochOf(before), messages };
  const deadline = deadlineOf(serverClock.now(), { deadlineMs: before.deadline?.ms });
  // A child's payload has `parent.proof`, which identifies the parent's journal record that started the child. Drop the
  // proof, because an operator's redrive does not depend on that record. If the parent itself redrives the child,
  // `changes` supplies a new `parent`.
  const parent = before.parent && { ...before.parent, proof: undefined };
  const data = JSON.stringify({ ...before, parent, ...changes, deadline, redrive });
  return store.send(async (isRepeat) => {
    const reopening = { id: job.id, before: job.data, data, version: before.version || undefined };
    if (await store.reopen(reopening)) return true;
    const now = isRepeat ? await store.job(job.id) : undefined;
    return now !== undefined && nextEpochOf(payloadOf(now)) > redrive.epoch;
  });
}

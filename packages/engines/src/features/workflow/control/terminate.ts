/** Terminates a run and its descendants, without needing a worker. An interrupted termination is safe to repeat. */

import { NO_CALLER } from '../../../runtime/handlers/caller.ts';
import { unregister } from '../storage/events/registry.ts';
import { isFinished, stateOf } from '../storage/format/outcome.ts';
import { jobIdOf, runJob } from '../storage/format/run.ts';
import { type RunStore, RunStores } from '../storage/run-store.ts';
import type { OpenChild } from '../storage/run-view.ts';

const TERMINATIONS_AT_ONCE = 50;
/**
 * `terminateChild` adds a placeholder job for a child that may not exist yet. This is that job's start delay, so that
 * no worker claims it before it is terminated.
 */
const PLACEHOLDER_DELAY_MS = 365 * 86_400_000;

const nowMs = ({ context }: RunStore): number => Math.round(context.serverClock.now());

/** Terminates a run and its unfinished descendants. Returns false if the run had already finished or does not exist. */
export async function terminate(store: RunStore, id: string): Promise<boolean> {
  const { port, queue, jobQueue } = store;
  const jobId = jobIdOf(store.workflow, id);
  const tell = (): Promise<boolean> => store.post(jobId, { kind: 'terminate', id: 'terminate', atMs: nowMs(store) });
  let isChanged = false;
  let job = await store.job(jobId);
  for (; job !== undefined && !isFinished(job) && !isChanged; job = await store.job(jobId)) {
    if (job.state === 'dead') {
      // The job of a stuck run is a dead letter, which cannot be cancelled, so redrive it first. A worker may claim the
      // job before the cancellation below. `tell()` posts a `terminate` message, which keeps that worker from running
      // steps.
      await tell();
      await store.call(() => port.redrive(queue, [jobId]));
    }
    isChanged = (await store.call(() => port.cancel(queue, [jobId]))) > 0;
  }
  if (job?.state === 'running') {
    // The cancelled run can record nothing more, but it stays `running` until its worker notices or its claim expires.
    await tell();
    await jobQueue.result(jobId, { waitMaxMs: store.timeoutMs }).catch(() => {});
    job = await store.job(jobId);
  }
  if (job === undefined || !(stateOf(job) === 'terminated' || job.state === 'running')) return false;
  const ended = { ...job, state: 'cancelled' } as const;
  await Promise.all([store.send(() => store.tellParent(ended)), store.timers.remove(job)]);
  const run = store.view(job);
  const { children, waits, unread } = await run.openWork();
  for (const wait of waits) await unregister(store, jobId, wait);
  for (let start = 0; start < children.length; start += TERMINATIONS_AT_ONCE)
    await Promise.all(children.slice(start, start + TERMINATIONS_AT_ONCE).map((child) => terminateChild(store, child)));
  if (isChanged) await run.reportUnread(unread);
  return isChanged;
}

async function terminateChild(
  { context, timeoutMs }: RunStore,
  { workflow, id, isStarting }: OpenChild,
): Promise<void> {
  const store = context.state(RunStores).of(workflow, timeoutMs);
  // The parent's worker may be about to add the child's job. Add a placeholder job with the same id and terminate that,
  // so that the worker can no longer add the real one.
  if (isStarting)
    await store.jobQueue.addJobs([
      runJob(context, workflow, { id, version: 1 }, { delayMs: PLACEHOLDER_DELAY_MS }, NO_CALLER),
    ]);
  await terminate(store, id);
}

/**
 * Creates the runs that were started from SQL. `quorate_start_run()` only adds a request to the workflow's signal
 * queue, which a worker handles later. So does a signal with `tx` and `startWith`. These functions handle a committed
 * request immediately when its run is needed.
 */

import { IntakeAheadError } from '../../../ports/queue-intake.ts';
import type { NewQueueJob, StoredQueueJob } from '../../../ports/queue-store.ts';
import { readEach } from '../../../runtime/async/read-each.ts';
import { pagesOf, UNFINISHED } from '../../queue/management/keyed-jobs.ts';
import { isRefusal } from '../../queue/producer/stored-actions.ts';
import { type QueueSchema, validated } from '../../queue-jobs/schema.ts';
import type { WorkflowStartOptions } from '../definition/options.ts';
import { isFinished } from './format/outcome.ts';
import { ANY_VERSION, REQUESTED_AT, type Requested, runJob, STORE_LIMITS } from './format/run.ts';
import type { Start } from './run-starts.ts';
import type { RelayedSignal, RunStore } from './run-store.ts';
import { type RelayedStart, relay } from './signal-relay.ts';

/**
 * The most jobs that are read to find a run's start request. The SQL function `quorate_start_run()` stores that request
 * among the run's jobs in the workflow's signal queue. A few jobs are enough, because only signals that were sent
 * before the run existed can be ahead of the request.
 */
const REQUESTS_MAX = 16;

/**
 * Starts a run without the workflow's code, unless a run with this id exists. The input is validated and encoded later,
 * by a worker.
 */
export async function startAnyVersion(
  store: RunStore,
  id: string,
  input: unknown,
  options: WorkflowStartOptions & Requested = {},
): Promise<void> {
  await store.starts.add([runJob(store.context, store.workflow, { id, version: ANY_VERSION, input }, options)]);
}

/**
 * Returns the job that stores a run. If the run does not exist, but a call of the SQL function `quorate_start_run()`
 * has committed a request to start it, this function creates the run first.
 */
export async function committedRun(
  store: RunStore,
  jobId: string,
  schema?: QueueSchema,
): Promise<StoredQueueJob | undefined> {
  const { port, signalQueue } = store;
  const found = await store.job(jobId);
  if (found !== undefined || port.hasIntake !== true) return found;
  for (const id of await store.call(() => port.jobsOfKey!(signalQueue.name, jobId, REQUESTS_MAX))) {
    const [job] = await store.call(() => port.get(signalQueue.name, [id]));
    const request: Partial<RelayedStart> | undefined = job && JSON.parse(job.data);
    if (request?.start === undefined || !UNFINISHED.includes(job!.state)) continue;
    const { input } = request.start;
    try {
      if (schema !== undefined) await validated(schema, input, 'the input');
    } catch {
      // The input is invalid, so skip this request. A worker will dead-letter it.
      continue;
    }
    await startAnyVersion(store, request.id!, input, { [REQUESTED_AT]: job!.addedAtMs });
    await discard(store, id);
    break;
  }
  // Read the run again even if no request was found, because a worker may have handled one meanwhile.
  return store.job(jobId);
}

/**
 * For a call that stops a run. Like `committedRun`, but also starts the run that a committed signal with `startWith`
 * asks for. A worker would otherwise start it after the call. Returns whether the run may be unfinished.
 */
export async function startCommitted(store: RunStore, jobId: string, schema?: QueueSchema): Promise<boolean> {
  if (!store.acceptsTransactions) return false;
  const { port, signalQueue, context } = store;
  const [id] = await store.call(() => port.jobsOfKey!(signalQueue.name, jobId, 1));
  const [job] = id === undefined ? [] : await store.call(() => port.get(signalQueue.name, [id]));
  const request = job && (context.values.inspect(job.data) as Partial<RelayedSignal> | null);
  if (request?.message?.start !== undefined) {
    // A worker reports a signal that is refused.
    const isDelivered = await relay(store, job!.id, request as RelayedSignal, STORE_LIMITS, anyCode).then(
      () => true,
      (error: unknown) => (isRefusal(error) ? false : Promise.reject(error)),
    );
    if (isDelivered) await discard(store, job!.id);
  }
  const run = await committedRun(store, jobId, schema);
  return run !== undefined && !isFinished(run);
}

/** Calls `startCommitted` for every run that has a request in the signal queue. */
export async function startAllCommitted(store: RunStore, schema?: QueueSchema): Promise<void> {
  if (!store.acceptsTransactions) return;
  const { name } = store.signalQueue;
  const counts = await store.call(() => store.port.counts(name, 1));
  if (counts.waiting + counts.delayed + counts.running === 0) return;
  for (const state of UNFINISHED)
    for await (const { jobs } of pagesOf({ name, store: store.port, request: (send) => store.call(send) }, state))
      await readEach([...new Set(jobs.flatMap(({ key }) => key ?? []))], (key) => startCommitted(store, key, schema));
}

const anyCode = (): { readonly version: number } => ({ version: ANY_VERSION });

/** Removes a request that has been handled. If it stayed queued, it could start its run again after a deletion. */
async function discard(store: RunStore, id: string): Promise<void> {
  await store.call(() => store.port.cancel(store.signalQueue.name, [id]));
  await store.call(() => store.port.delete(store.signalQueue.name, [id]));
}

/**
 * Adds `job`, the job of a new run, unless that run exists. If the SQL function `quorate_start_run()` has already
 * committed a request to start a run with the same id, the run is created from that request instead.
 */
export function startBehindSql(store: RunStore, job: NewQueueJob, tx: unknown, schema?: QueueSchema): Promise<Start[]> {
  const behind = store.port.hasIntake && { behind: { queue: store.signalQueue.name, key: job.id } };
  return store.starts.add([{ ...job, ...behind }], tx).catch(async (error: unknown) => {
    if (!(error instanceof IntakeAheadError)) throw error;
    await committedRun(store, job.id, schema);
    return store.starts.add([job], tx);
  });
}

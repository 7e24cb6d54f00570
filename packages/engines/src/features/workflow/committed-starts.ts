/**
 * Creates the runs that were started from SQL. `quorate_start_run()` only adds a request to the workflow's signal
 * queue, which a worker handles later. These functions handle a committed request immediately when its run is needed.
 */
import { IntakeAheadError } from '../../ports/queue-intake.ts';
import type { NewQueueJob, StoredQueueJob } from '../../ports/queue-store.ts';
import { UNFINISHED } from '../queue/management/keyed-jobs.ts';
import { type QueueSchema, validated } from '../queue-jobs/schema.ts';
import { REQUESTED_AT } from './storage/format.ts';
import type { Start } from './storage/run-starts.ts';
import type { RunStore } from './storage/run-store.ts';
import type { RelayedStart } from './storage/signal-relay.ts';
import { startAnyVersion } from './versions/any-version.ts';

/**
 * The most jobs that are read to find a run's start request. The SQL function `quorate_start_run()` stores that request
 * among the run's jobs in the workflow's signal queue. A few jobs are enough, because only signals that were sent
 * before the run existed can be ahead of the request.
 */
const REQUESTS_MAX = 16;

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
    // Cancel the request. If it stayed queued, it could start the run again after the run has been deleted.
    await store.call(() => port.cancel(signalQueue.name, [id]));
    break;
  }
  // Read the run again even if no request was found, because a worker may have handled one meanwhile.
  return store.job(jobId);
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

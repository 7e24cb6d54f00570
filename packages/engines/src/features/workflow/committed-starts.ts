/** Makes a run exist whose `quorate_start_run()` has committed, without waiting for a worker. */
import { IntakeAheadError } from '../../ports/queue-intake.ts';
import type { NewQueueJob, StoredQueueJob } from '../../ports/queue-store.ts';
import { UNFINISHED } from '../queue/keyed-jobs.ts';
import { type QueueSchema, validated } from '../queue-jobs/schema.ts';
import { startAnyVersion } from './any-version.ts';
import { REQUESTED_AT } from './storage/format.ts';
import type { Start } from './storage/run-starts.ts';
import type { RunStore } from './storage/run-store.ts';
import type { RelayedStart } from './storage/signal-relay.ts';

/** The most signal-queue jobs to look at. Only signals to a run that does not exist can be ahead of its start. */
const REQUESTS_MAX = 16;

/** Reads the job of a run. It looks for a start from SQL only if there is none. */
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
      // This job is skipped, and a worker makes a dead letter of it.
      continue;
    }
    await startAnyVersion(store, request.id!, input, { [REQUESTED_AT]: job!.addedAtMs });
    // Otherwise the job of the signal queue would start the run again after the run has been deleted.
    await store.call(() => port.cancel(signalQueue.name, [id]));
    break;
  }
  // The run is read again in any case, because a worker may also just have started it.
  return store.job(jobId);
}

/** Starts a run, unless it exists or a start from SQL has committed. */
export function startBehindSql(store: RunStore, job: NewQueueJob, tx: unknown, schema?: QueueSchema): Promise<Start[]> {
  const behind = store.port.hasIntake && { behind: { queue: store.signalQueue.name, key: job.id } };
  return store.starts.add([{ ...job, ...behind }], tx).catch(async (error: unknown) => {
    if (!(error instanceof IntakeAheadError)) throw error;
    await committedRun(store, job.id, schema);
    return store.starts.add([job], tx);
  });
}

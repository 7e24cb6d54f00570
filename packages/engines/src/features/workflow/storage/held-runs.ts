/**
 * Marks the failed runs for which signals with `startWith` are waiting. Each has a record named
 * `workflow-held/<workflow>/<job id>/<epoch>`, through which retention spares the run and the problems report it.
 *
 * Retention creates the same record before it deletes a failed run. The first to create it wins, so no signal is stored
 * in a run that is being deleted.
 */

import type { StoredQueueJob } from '../../../ports/queue-store.ts';
import { fingerprintOf } from '../../../runtime/fingerprint.ts';
import { generationOf, nextEpochOf } from './format/generations.ts';
import { stateOf } from './format/outcome.ts';
import { payloadOf, type RunData } from './format/run.ts';
import type { RunStore } from './run-store.ts';

type Mark = 'held' | 'expired';
type Run = Pick<RunData, 'restart' | 'redrive' | 'token'>;

const prefixOf = ({ workflow }: RunStore): string => `workflow-held/${fingerprintOf([workflow]).slice(0, 16)}/`;

/** The key changes with each redrive and each new run, so a record that was left behind does not apply to them. */
const keyOf = (store: RunStore, jobId: string, run: Run): string =>
  `${prefixOf(store)}${jobId}/${fingerprintOf([generationOf(run), `${nextEpochOf(run)}`]).slice(0, 16)}`;

/** Marks a failed run. Returns false if it already has the other mark. */
export async function markRun(store: RunStore, jobId: string, run: Run, mark: Mark): Promise<boolean> {
  const { records } = store.context.backend;
  const key = keyOf(store, jobId, run);
  const text = JSON.stringify(mark);
  for (;;) {
    if ((await store.request(() => records.put(key, new TextEncoder().encode(text), 0n))).stored) return true;
    const record = await store.request(() => records.get(key));
    if (record !== undefined) return new TextDecoder().decode(record.value) === text;
  }
}

export async function isMarked(store: RunStore, job: StoredQueueJob): Promise<boolean> {
  const { records } = store.context.backend;
  return (await store.request(() => records.get(keyOf(store, job.id, payloadOf(job))))) !== undefined;
}

/** Removes the mark of a run that was redriven, replaced or deleted. `job` is the run from before that change. */
export async function unmarkRun(store: RunStore, job: StoredQueueJob): Promise<void> {
  if (stateOf(job) !== 'failed') return;
  const { records } = store.context.backend;
  const key = keyOf(store, job.id, payloadOf(job));
  const record = await store.request(() => records.get(key));
  if (record !== undefined) await store.request(() => records.put(key, undefined, record.revision));
}

/** Returns up to `limit` failed runs for which signals are waiting. */
export async function heldRuns(store: RunStore, limit: number): Promise<StoredQueueJob[]> {
  const prefix = prefixOf(store);
  const listed = await store.request(() => store.context.backend.records.list(prefix, { from: prefix, limit }));
  const keys = new Set(listed.slice(0, limit).map(({ key }) => key));
  const jobs = await store.jobs([...new Set(keys.values().map((key) => key.split('/')[2]!))]);
  const isHeld = (job: StoredQueueJob): boolean => keys.has(keyOf(store, job.id, payloadOf(job)));
  return [...jobs.values()].filter((job) => stateOf(job) === 'failed' && isHeld(job));
}

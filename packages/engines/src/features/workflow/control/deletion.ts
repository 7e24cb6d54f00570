/** Erases a finished run with its descendants. Children go first, so that an interrupted call can be repeated. */
import type { StoredQueueJob } from '../../../ports/queue-store.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { groupsOf } from '../queries/queries.ts';
import { isFinished, stateOf } from '../storage/format/outcome.ts';
import { QUEUE_PREFIX, runIdOf } from '../storage/format/run.ts';
import { parentTerm } from '../storage/format/terms.ts';
import { unmarkRun } from '../storage/held-runs.ts';
import { Replies } from '../storage/replies.ts';
import { type RunStore, RunStores } from '../storage/run-store.ts';
import { deleteDeadLetters, deleteUndelivered } from './leftovers.ts';

const STATES = ['completed', 'cancelled'] as const;

function checkFinished({ workflow }: RunStore, job: StoredQueueJob): void {
  if (isFinished(job)) return;
  const message = `run ${runIdOf(job)} of workflow ${workflow} cannot be deleted, because it is ${stateOf(job)}: cancel or terminate it first`;
  throw new EngineError('refused', message, { reason: 'run-unfinished' });
}

/** Returns the workflows in which a run may have children. */
async function childWorkflows(store: RunStore, job: StoredQueueJob): Promise<Set<string>> {
  const run = store.view(job);
  // The run has restarted, which dropped the journal entries that name its earlier children. Those children could
  // belong to any workflow, so return all workflows.
  if (run.hasDroppedJournal) {
    const queues = (await store.call(() => store.port.names())).filter((name) => name.startsWith(QUEUE_PREFIX));
    return new Set(queues.map((name) => name.slice(QUEUE_PREFIX.length)));
  }
  return run.childWorkflows();
}

async function deleteBelongings(store: RunStore, job: StoredQueueJob): Promise<void> {
  const { context, workflow, timeoutMs } = store;
  const query = { terms: [parentTerm(workflow, runIdOf(job))], isReversed: true };
  for (const name of await childWorkflows(store, job)) {
    const children = context.state(RunStores).of(name, timeoutMs);
    for await (const group of groupsOf(children, query)) await deleteRuns(children, group);
  }
  await store.call(() => context.state(Replies).deleteAll(job.id));
}

/**
 * Deletes finished runs with their descendants, replies and late signals. Returns how many of `jobs` no longer
 * exist. Throws if a run has not finished. If `store.seen` is set, runs that no longer meet its condition are kept.
 */
export async function deleteRuns(store: RunStore, jobs: readonly StoredQueueJob[]): Promise<number> {
  const { port, queue } = store;
  for (const job of jobs) checkFinished(store, job);
  await Promise.all(jobs.map((job) => deleteBelongings(store, job)));
  const jobIds = jobs.map(({ id }) => id);
  await deleteUndelivered(store, jobIds);
  await deleteDeadLetters(store, jobIds);
  let changed = 0;
  for (const state of STATES) {
    const ids = jobs.filter((job) => job.state === state).map(({ id }) => id);
    if (ids.length === 0) continue;
    changed += await store.send(async () => {
      if ((await store.call(() => port.delete(queue, ids, state, store.seen?.condition))) === ids.length) return 0;
      // The store has skipped some runs. Each of them was already gone, has been redriven, no longer meets the
      // condition of `store.seen`, or was locked. Read the runs again to tell these cases apart.
      const left = await store.jobs(ids);
      const seen = [...left.values()].filter((job) => store.isSeen(job));
      for (const job of seen) checkFinished(store, job);
      if (seen.length > 0)
        throw new EngineError('unavailable', `a run of workflow ${store.workflow} is busy: try again`);
      return left.size;
    });
  }
  if (changed === 0) await Promise.all(jobs.map((job) => unmarkRun(store, job)));
  return jobs.length - changed;
}

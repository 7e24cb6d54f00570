/** Finds runs by the group of their last error. */
import type { JobPhase } from '../../../ports/job-index.ts';
import type { StoredQueueJob } from '../../../ports/queue-store.ts';
import type { ErrorDetails } from '../../../runtime/errors/error-details.ts';
import { isInErrorGroup } from '../../stats/error-groups.ts';
import { EXAMPLES_SEARCHED, type ExampleSource, jobIdsOf, type KeptError } from '../../stats/examples.ts';
import { summaryOf, type WorkflowRunInfo, type WorkflowRunSummary } from '../run-info.ts';
import type { RunStore } from '../storage/run-store.ts';
import { withValues } from './large-jobs.ts';

/** The phases of the runs that can be in a group of errors. The others need no attention. */
export const FAILING_PHASES: readonly JobPhase[] = ['failed', 'dead', 'open'];

/** Only the journal has the error of a step that the run has got past. One call reads at most this many. */
const JOURNALS_MAX = 5;
/** A failed run's result is its error, which fits into this size even with a codec. */
export const FAILURE_MAX_BYTES = 16_384;

/** Why a run has failed or is stuck, or the error of the step that it retries. */
function lastErrorOf({ errorDetails, error, retrying }: WorkflowRunSummary): ErrorDetails | undefined {
  return errorDetails ?? (error === undefined ? retrying : { name: 'Error', message: error });
}

/** Returns the jobs of the runs whose last error is in a group, with their payloads and results. */
export async function inErrorGroup(
  store: RunStore,
  jobs: readonly StoredQueueJob[],
  errorGroup: string,
): Promise<StoredQueueJob[]> {
  const { values } = store.context;
  // An open run stores the error that it retries in its options, and most have none.
  const candidates = jobs.filter(
    ({ index, options }) => FAILING_PHASES.includes(index!.phase) && (index!.phase !== 'open' || options !== undefined),
  );
  const found: StoredQueueJob[] = [];
  for await (const job of withValues(store, candidates))
    if (isInErrorGroup(values, lastErrorOf(summaryOf(values, store.workflow, job)), errorGroup)) found.push(job);
  return found;
}

export function examplesOfRuns(
  store: RunStore,
  get: (id: string) => Promise<WorkflowRunInfo | undefined>,
): ExampleSource {
  const { port, queue, workflow, context } = store;
  const runOf = (job: StoredQueueJob): WorkflowRunSummary => summaryOf(context.values, workflow, job);
  function* errorsOf(runs: Iterable<WorkflowRunSummary>): Generator<KeptError> {
    for (const run of runs) {
      const error = lastErrorOf(run);
      if (error !== undefined) yield { error, id: run.id };
    }
  }
  return async function* (wanted) {
    const jobIds = jobIdsOf(wanted());
    const runs = new Map<string, WorkflowRunSummary>();
    const jobs = jobIds.length === 0 ? [] : await store.call(() => port.get(queue, jobIds, FAILURE_MAX_BYTES));
    for await (const job of withValues(store, jobs)) runs.set(job.id, runOf(job));
    yield* errorsOf(runs.values());
    const ids = jobIdsOf(wanted()).flatMap((jobId) => runs.get(jobId)?.id ?? []);
    for (const id of ids.slice(0, JOURNALS_MAX))
      for (const { name, failures } of (await get(id))?.steps ?? [])
        for (const { error } of failures.toReversed()) yield { error, id, part: name };
    for (const state of ['dead', 'cancelled'] as const) {
      const page = await store.call(() => port.list(queue, state, EXAMPLES_SEARCHED, undefined, FAILURE_MAX_BYTES));
      yield* errorsOf(page.jobs.filter(({ isAbridged }) => !isAbridged).map(runOf));
    }
  };
}

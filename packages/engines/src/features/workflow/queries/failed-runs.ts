/** Finds runs by the group of their last error. */
import type { JobPhase } from '../../../ports/job-index.ts';
import type { StoredQueueJob } from '../../../ports/queue-store.ts';
import type { ErrorDetails } from '../../../runtime/errors/error-details.ts';
import { isInErrorGroup } from '../../stats/error-groups.ts';
import { EXAMPLES_SEARCHED, type ExampleSource, jobIdsOf, type KeptError } from '../../stats/examples.ts';
import type { RunStore } from '../storage/run-store.ts';
import { snapshotOf } from '../storage/snapshot.ts';
import { ID_LENGTH } from './filter.ts';
import { withValues } from './large-jobs.ts';
import { summaryOf, type WorkflowRunSummary } from './run-info.ts';

/** The phases of the runs that can be in a group of errors. The others need no attention. */
export const FAILING_PHASES: readonly JobPhase[] = ['failed', 'dead', 'open'];

/** Only the journal has the error of a step that the run has got past. One call reads at most this many. */
const JOURNALS_MAX = 5;
const JOURNAL_MAX_LENGTH = 2 ** 20;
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

export function examplesOfRuns(store: RunStore): ExampleSource {
  const { port, queue, workflow, context } = store;
  const read = async (ids: readonly string[]): Promise<StoredQueueJob[]> =>
    ids.length === 0
      ? []
      : Array.fromAsync(withValues(store, await store.call(() => port.get(queue, ids, FAILURE_MAX_BYTES))));
  function* lastErrorsOf(jobs: readonly StoredQueueJob[]): Generator<KeptError> {
    for (const job of jobs) {
      const run = summaryOf(context.values, workflow, job);
      const error = lastErrorOf(run);
      if (error !== undefined) yield { error, id: run.id };
    }
  }
  async function* stepErrorsOf(job: StoredQueueJob): AsyncGenerator<KeptError> {
    const { journal } = await snapshotOf(store, job, {
      lengthMax: JOURNAL_MAX_LENGTH,
      reading: 'inspect',
      hasInbox: false,
    });
    const { id } = summaryOf(context.values, workflow, job);
    for (const entry of journal.toReversed())
      if ('call' in entry && 'error' in entry && entry.error !== undefined)
        yield { error: entry.error, id, part: entry.call.name };
  }
  return async function* (wanted) {
    const jobs = new Map((await read(jobIdsOf(wanted()))).map((job) => [job.id, job]));
    yield* lastErrorsOf([...jobs.values()]);
    const unresolved = jobIdsOf(wanted()).flatMap((id) => jobs.get(id) ?? []);
    for (const job of unresolved.slice(0, JOURNALS_MAX)) yield* stepErrorsOf(job);
    for (const phase of ['dead', 'failed'] as const) {
      const positions = await store.call(() => port.search(queue, { phase, isReversed: true }, EXAMPLES_SEARCHED));
      yield* lastErrorsOf(await read(positions.map((position) => position.slice(-ID_LENGTH))));
    }
  };
}

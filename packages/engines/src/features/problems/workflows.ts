import type { StoredQueueJob } from '../../ports/queue-store.ts';
import { readEach } from '../../runtime/async/read-each.ts';
import type { QueueStatus } from '../inspection/queues.ts';
import { ACTIONS_PREFIX } from '../queue/producer/stored-actions.ts';
import { rootCauseOf } from '../stats/error-groups.ts';
import { queryOf } from '../workflow/queries/filter.ts';
import { countAll, countRuns, findPage } from '../workflow/queries/queries.ts';
import { summaryOf } from '../workflow/queries/run-info.ts';
import { search } from '../workflow/queries/search.ts';
import { failureOf } from '../workflow/storage/format/outcome.ts';
import { QUEUE_PREFIX, signalQueueOf } from '../workflow/storage/format/run.ts';
import { heldRuns } from '../workflow/storage/held-runs.ts';
import { type RunStore, RunStores } from '../workflow/storage/run-store.ts';
import { activeNames, discardedFailures, largerOf, stepRetries } from './attempts.ts';
import {
  CHECKS_AT_ONCE,
  type Check,
  COUNT_MAX,
  type Finding,
  type Inspection,
  RECENT_MS,
  type Symptom,
  symptom,
  tally,
} from './check.ts';
import { backlog, countQueues, givenUp, intakeFindings } from './queues.ts';

/** The first page of cancelled runs, and the size above which a run's input is not read. */
const CANCELLED_PAGE = 100;
const VALUE_MAX_BYTES = 16_384;

export const workflowsCheck: Check = {
  feature: 'workflow',
  isSupported: ({ queues }) => queues !== undefined,
  async run(inspection) {
    const intakes = { intake: signalQueueOf(''), actions: ACTIONS_PREFIX + QUEUE_PREFIX };
    const prefixes = [QUEUE_PREFIX, ...Object.values(intakes)];
    const queues = await countQueues(inspection, (name) => prefixes.some((prefix) => name.startsWith(prefix)));
    const own = queues.filter(({ name }) => name.startsWith(QUEUE_PREFIX));
    const findings = await readEach(own, (queue) => findingOf(inspection, queue), CHECKS_AT_ONCE);
    const listed = new Set(findings.map(({ name }) => name));
    for (const name of await activeNames(inspection, 'workflow')) {
      const symptoms = listed.has(name) ? [] : await discardedFailures(inspection, `workflow/${name}`);
      if (symptoms.length > 0) findings.push({ name, state: '', symptoms });
    }
    return [...findings, ...(await intakeFindings(inspection, queues, intakes))];
  },
};

async function findingOf(inspection: Inspection, queue: QueueStatus): Promise<Finding> {
  const name = queue.name.slice(QUEUE_PREFIX.length);
  const store = inspection.context.state(RunStores).of(name, inspection.timeoutMs);
  const { queued, running, waiting, completed, failed, cancelled } = await countAll(store, queue, COUNT_MAX + 1);
  const counts = { queued, running, waiting, completed, ...(failed > 0 && { failed }) };
  const kept = failed + cancelled === 0 ? [] : await failures(inspection, store, { failed, cancelled });
  return {
    name,
    state: tally(counts),
    counts,
    symptoms: [
      ...(await givenUp(inspection, queue, 'stuck', 'stuck run')),
      ...(queue.cancelled > 0 ? await waitingSignals(inspection, name) : []),
      ...largerOf(kept, await discardedFailures(inspection, `workflow/${name}`)),
      ...(queue.waiting + queue.delayed + queue.running > 0 ? await stepRetries(inspection, name) : []),
      ...(await backlog(inspection, queue, 'run')),
    ],
  };
}

/** Reports the failed runs behind which signals with `startWith` wait for an operator. */
async function waitingSignals({ context, timeoutMs }: Inspection, name: string): Promise<Symptom[]> {
  const runs = await heldRuns(context.state(RunStores).of(name, timeoutMs), COUNT_MAX + 1);
  const error = runs[0] && summaryOf(context.values, name, runs[0]).error;
  return symptom('error', 'stuck', runs.length, ['failed run', 'with waiting signals'], error);
}

/**
 * Some failures are part of the business, such as a declined card. So they are a warning for an hour, and an error only
 * while no run has completed in that time.
 */
async function failures(
  inspection: Inspection,
  store: RunStore,
  kept: { readonly failed: number; readonly cancelled: number },
): Promise<Symptom[]> {
  const recentMs = (await inspection.now()) - RECENT_MS;
  const { jobs } = await store.call(() => store.port.list(store.queue, 'completed', 1, undefined, 0));
  const completedMs = jobs[0]?.finishedAtMs ?? 0;
  const since = new Date(Math.ceil(Math.min(recentMs, completedMs)));
  const query = queryOf({ state: 'failed', finishedSince: since });
  const failed = kept.failed === 0 ? 0 : (await countRuns(store, query, COUNT_MAX + 1)).failed;
  const missed = kept.cancelled === 0 ? [] : await missedDeadlines(store, since);
  const count = failed + missed.length;
  const [latest] = failed === 0 ? missed : (await findPage(store, { ...query, isByFinish: true }, 1)).jobs;
  const details = latest && summaryOf(store.context.values, store.workflow, latest).errorDetails;
  const error = details && rootCauseOf(details).message;
  // Those runs are listed as cancelled, so the message says where to look.
  const note = missed.length === 0 ? '' : ` (${missed.length} cancelled by a deadline)`;
  const symptoms =
    completedMs < recentMs
      ? symptom('error', 'failed', count, ['failed run', `and no recent success${note}`], error)
      : symptom('warning', 'failed', count, ['failed run', `in the last hour${note}`], error);
  return symptoms.map((each) => ({ ...each, since }));
}

/**
 * Returns the runs that their deadline has cancelled since then, latest first. The index does not tell them from other
 * cancelled runs, so the search is bounded. The statistics count those that it misses.
 */
async function missedDeadlines(store: RunStore, since: Date): Promise<StoredQueueJob[]> {
  const query = { ...queryOf({ state: 'cancelled', finishedSince: since }), isByFinish: true };
  const missed: StoredQueueJob[] = [];
  let read = 0;
  for await (const jobs of search(store, query, CANCELLED_PAGE, VALUE_MAX_BYTES)) {
    missed.push(...jobs.filter((job) => failureOf(job).hasMissedDeadline));
    read += jobs.length;
    if (read > COUNT_MAX) break;
  }
  return missed;
}

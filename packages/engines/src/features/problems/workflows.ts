import { readEach } from '../../runtime/async/read-each.ts';
import type { QueueStatus } from '../inspection/queues.ts';
import { ACTIONS_PREFIX } from '../queue/producer/stored-actions.ts';
import { queryOf } from '../workflow/finding/filter.ts';
import { countAll, countRuns, findPage } from '../workflow/finding/queries.ts';
import { summaryOf } from '../workflow/run-info.ts';
import { QUEUE_PREFIX, signalQueueOf } from '../workflow/storage/format.ts';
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
  const { queued, running, waiting, completed, failed } = await countAll(store, queue, COUNT_MAX + 1);
  const counts = { queued, running, waiting, completed, ...(failed > 0 && { failed }) };
  const kept = failed === 0 ? [] : await failures(inspection, store);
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
async function failures(inspection: Inspection, store: RunStore): Promise<Symptom[]> {
  const recentMs = (await inspection.now()) - RECENT_MS;
  const { jobs } = await store.call(() => store.port.list(store.queue, 'completed', 1, undefined, 0));
  const completedMs = jobs[0]?.finishedAtMs ?? 0;
  const since = new Date(Math.ceil(Math.min(recentMs, completedMs)));
  const query = queryOf({ state: 'failed', finishedSince: since });
  const count = (await countRuns(store, query, COUNT_MAX + 1)).failed;
  const [latest] = count === 0 ? [] : (await findPage(store, { ...query, isByFinish: true }, 1)).jobs;
  const error = latest && summaryOf(store.context.values, store.workflow, latest).error;
  const symptoms =
    completedMs < recentMs
      ? symptom('error', 'failed', count, ['failed run', 'and no recent success'], error)
      : symptom('warning', 'failed', count, ['failed run', 'in the last hour'], error);
  return symptoms.map((each) => ({ ...each, since }));
}

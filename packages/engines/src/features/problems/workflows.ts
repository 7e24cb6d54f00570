import { readEach } from '../../runtime/async/read-each.ts';
import type { QueueStatus } from '../inspection/queues.ts';
import { ACTIONS_PREFIX } from '../queue/producer/stored-actions.ts';
import { summaryOf } from '../workflow/run-info.ts';
import { WorkflowRuns } from '../workflow/runs.ts';
import { QUEUE_PREFIX, signalQueueOf } from '../workflow/storage/format.ts';
import { heldRuns } from '../workflow/storage/held-runs.ts';
import { RunStores } from '../workflow/storage/run-store.ts';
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

/** The first page is small, so that a workflow with few recent failures costs little. */
const PAGES = [10, 1000, 1000, 1000];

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
  const counts = { queued: queue.waiting, running: queue.running, waiting: queue.delayed, completed: queue.completed };
  const kept = await failures(inspection, name, queue);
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
async function failures(inspection: Inspection, name: string, queue: QueueStatus): Promise<Symptom[]> {
  if (queue.cancelled === 0) return [];
  const { context, timeoutMs } = inspection;
  if ((await new WorkflowRuns(context, name, timeoutMs).counts({ limit: 1 })).failed === 0) return [];
  // `find()` orders runs by their start, and one that has just failed may be old. The queue orders them by their end.
  const store = context.state(RunStores).of(name, timeoutMs);
  const list = (state: 'completed' | 'cancelled', limit: number, cursor?: string) =>
    store.call(() => store.port.list(store.queue, state, limit, cursor, 0));
  const recentMs = (await inspection.now()) - RECENT_MS;
  const completedMs = (await list('completed', 1)).jobs[0]?.finishedAtMs ?? 0;
  const sinceMs = Math.min(recentMs, completedMs);
  const failed: string[] = [];
  let cursor: string | undefined;
  for (const limit of PAGES) {
    const { jobs, next } = await list('cancelled', limit, cursor);
    const recent = jobs.filter(({ finishedAtMs = 0 }) => finishedAtMs >= sinceMs);
    failed.push(...recent.filter(({ index }) => index?.phase === 'failed').map(({ id }) => id));
    cursor = next;
    if (cursor === undefined || recent.length < jobs.length || failed.length > COUNT_MAX) break;
  }
  const count = failed.length;
  const latest = count === 0 ? undefined : await store.job(failed[0]!);
  const error = latest && summaryOf(context.values, name, latest).error;
  const symptoms =
    completedMs < recentMs
      ? symptom('error', 'failed', count, ['failed run', 'and no recent success'], error)
      : symptom('warning', 'failed', count, ['failed run', 'in the last hour'], error);
  return symptoms.map((each) => ({ ...each, since: new Date(Math.ceil(sinceMs)) }));
}

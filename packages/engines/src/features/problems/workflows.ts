import type { QueueStatus } from '../inspection/queues.ts';
import { WorkflowRuns } from '../workflow/runs.ts';
import { QUEUE_PREFIX, signalQueueOf } from '../workflow/storage/format.ts';
import {
  type Check,
  COUNT_MAX,
  type Finding,
  type Inspection,
  RECENT_MS,
  type Symptom,
  symptom,
  tally,
} from './check.ts';
import { backlog, countQueues, intakeSymptoms } from './queues.ts';

export const workflowsCheck: Check = {
  feature: 'workflow',
  isSupported: ({ queues }) => queues?.append !== undefined,
  async run(inspection) {
    const prefixes = [QUEUE_PREFIX, signalQueueOf('')];
    const queues = await countQueues(inspection, (name) => prefixes.some((prefix) => name.startsWith(prefix)));
    const findings: Finding[] = [];
    for (const queue of queues.filter(({ name }) => name.startsWith(QUEUE_PREFIX))) {
      const name = queue.name.slice(QUEUE_PREFIX.length);
      findings.push({
        name,
        state: tally({
          queued: queue.waiting,
          running: queue.running,
          waiting: queue.delayed,
          completed: queue.completed,
        }),
        symptoms: [
          ...symptom('error', 'stuck', queue.dead, ['stuck run']),
          ...(await failures(inspection, name, queue)),
          ...(await backlog(inspection, queue, 'run')),
        ],
      });
    }
    for (const intake of queues.filter(({ name }) => !name.startsWith(QUEUE_PREFIX))) {
      const symptoms = intakeSymptoms(intake);
      if (symptoms.length > 0)
        findings.push({ name: intake.name.slice(signalQueueOf('').length), part: 'intake', state: '', symptoms });
    }
    return findings;
  },
};

/**
 * Some failures are part of the business, such as a declined card. So they are a warning for an hour, and an error only
 * while no run has completed in that time.
 */
async function failures(inspection: Inspection, name: string, queue: QueueStatus): Promise<Symptom[]> {
  if (queue.cancelled === 0) return [];
  const workflow = new WorkflowRuns(inspection.context, name, inspection.timeoutMs);
  const recentMs = (await inspection.now()) - RECENT_MS;
  const [completed] = (await workflow.list('completed', { limit: 1, valueMaxBytes: 0 })).runs;
  const completedMs = completed?.finishedAt?.getTime() ?? 0;
  const sinceMs = Math.min(recentMs, completedMs);
  let count = 0;
  let error: string | undefined;
  let cursor: string | undefined;
  // Each page is larger than the one before, so that a workflow with few recent failures costs little.
  for (let limit = 10; count <= COUNT_MAX; limit = Math.min(10 * limit, COUNT_MAX + 1 - count)) {
    const { runs, next } = await workflow.list('failed', { limit, cursor, valueMaxBytes: 0 });
    const recent = runs.filter(({ finishedAt }) => Number(finishedAt) >= sinceMs);
    count += recent.length;
    error ??= recent[0]?.error;
    cursor = next;
    if (cursor === undefined || recent.length < runs.length) break;
  }
  return completedMs < recentMs
    ? symptom('error', 'failed', count, ['failed run', 'and no recent success'], error)
    : symptom('warning', 'failed', count, ['failed run', 'in the last hour'], error);
}

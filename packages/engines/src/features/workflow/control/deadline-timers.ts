/**
 * Enforces the deadline of a run that is queued behind other runs with its key. No worker can claim that run, so a
 * timer cancels it. The timer is a delayed job in a separate queue. It does nothing if the run has begun by then.
 */

import { reasonOf } from '@quorate/patterns/base';
import type { QueueOutcome, StoredQueueJob } from '../../../ports/queue-store.ts';
import { errorFromDetails } from '../../../runtime/errors/error-details.ts';
import type { HeldJob } from '../../queue/worker/attempt.ts';
import { subjectOfQueue } from '../../queue/worker/job-stats.ts';
import type { Companion } from '../../queue-jobs/companion-queues.ts';
import { historyIn } from '../../queue-jobs/new-jobs.ts';
import { Meter } from '../../stats/meter.ts';
import { deadlineQueueOf, type Timer } from '../storage/deadline-jobs.ts';
import { isMissedDeadline, outcomeOf } from '../storage/format/outcome.ts';
import { cancelMessage, payloadOf } from '../storage/format/run.ts';
import type { RunStore } from '../storage/run-store.ts';
import { deadlineError, warnOfMissedDeadline } from './deadline.ts';

const TIMERS_AT_ONCE = 100;
const RETRY_MS = 1000;
const DONE: QueueOutcome = { kind: 'complete', result: undefined };

export function deadlineCompanion(store: RunStore): Companion {
  // A failure is retried without a warning, because the health monitor reports outages.
  const retry = (error: unknown): QueueOutcome => ({
    kind: 'retry',
    error: store.context.values.encodeText(reasonOf(error)),
    delayMs: RETRY_MS,
  });
  return {
    queue: deadlineQueueOf(store.workflow),
    concurrentMax: TIMERS_AT_ONCE,
    isRecurring: true,
    handler: () => (held) => expire(store, held).catch(retry),
  };
}

async function expire(store: RunStore, held: HeldJob): Promise<QueueOutcome> {
  const { jobId, atMs }: Timer = JSON.parse(held.job.data);
  const job = await store.job(jobId);
  // The timer is added before its run, so with a very short deadline the run may not exist yet. Wait for it.
  if (job === undefined)
    return store.context.serverClock.now() < atMs + store.timeoutMs ? { kind: 'release', delayMs: RETRY_MS } : DONE;
  const { id, deadline } = payloadOf(job);
  if (job.startedAtMs !== undefined || deadline === undefined || deadline.atMs > atMs) return DONE;
  const error = deadlineError(store.workflow, id, deadline.ms);
  // An earlier attempt of this timer may have cancelled the run, and failed before notifying the run's parent. So on a
  // retry, the last argument makes `cancel` notify the parent even if the run is already cancelled.
  await store.cancel(jobId, { ...cancelMessage(store.workflow, id, deadline.atMs), error }, held.job.attempt > 1);
  const ended = await store.job(jobId);
  if (ended !== undefined && ended.startedAtMs === undefined) reportIfMissed(store, id, ended);
  return DONE;
}

/** Reports a run that its deadline has ended before any worker had it, as a worker would. */
function reportIfMissed({ context, workflow, queue }: RunStore, id: string, job: StoredQueueJob): void {
  const outcome = outcomeOf(context.values, workflow, id, job);
  if (outcome?.kind !== 'failed' || !isMissedDeadline(outcome.error)) return;
  const { error } = outcome;
  const { context: own } = historyIn(context.values, job.options);
  const run = { kind: 'workflow', name: workflow, id, attempt: 1, context: own } as const;
  warnOfMissedDeadline(context, run, error);
  context.hooks.failed(run, 'failed', errorFromDetails(error));
  const meter = Meter.of(context, subjectOfQueue(queue)!);
  meter?.failure({ outcome: 'failed', error, jobId: job.id, attempt: 1 });
  if (meter !== undefined) meter.tally().discarded++;
}

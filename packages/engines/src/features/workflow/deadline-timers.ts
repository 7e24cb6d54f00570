/**
 * Enforces the deadline of a run that waits for its key. No worker can claim such a run, so it has a timer: a delayed
 * job in a queue of its own. A timer whose run has begun ends without effect.
 */
import { reasonOf } from '@quorate/patterns/base';
import type { NewQueueJob, QueueOutcome } from '../../ports/queue-store.ts';
import type { Context } from '../../runtime/context.ts';
import type { HeldJob } from '../queue/attempt.ts';
import { type Companion, companionQueueOf } from '../queue/companions.ts';
import { newJob } from '../queue/new-jobs.ts';
import { deadlineError } from './deadline.ts';
import { cancelMessage, type RunData } from './storage/format.ts';
import type { RunStore } from './storage/run-store.ts';

export const DEADLINE_QUEUE_PREFIX = 'quorate/deadlines/';

const TIMERS_AT_ONCE = 100;
const RETRY_MS = 1000;
const DONE: QueueOutcome = { kind: 'complete', result: undefined };

/** The payload of a timer. */
interface Timer {
  readonly jobId: string;
  readonly atMs: number;
}

export const deadlineQueueOf = (workflow: string): string => companionQueueOf(DEADLINE_QUEUE_PREFIX, workflow);

/** Returns a timer for each of the new runs that has a key and a deadline. */
export function deadlineTimersOf({ env }: Context<unknown>, runs: readonly NewQueueJob[]): NewQueueJob[] {
  return runs.flatMap(({ id, key, data }) => {
    const deadline = key === undefined ? undefined : (JSON.parse(data) as RunData).deadline;
    if (deadline === undefined) return [];
    const timer: Timer = { jobId: id, atMs: deadline.atMs };
    return { ...newJob(env, JSON.stringify(timer), {}), runAtMs: deadline.atMs };
  });
}

export function deadlineCompanion(store: RunStore): Companion {
  // The health monitor reports outages.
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
  // A timer is written before its run, so a very short deadline can come first.
  if (job === undefined)
    return store.context.serverClock.now() < atMs + store.timeoutMs ? { kind: 'release', delayMs: RETRY_MS } : DONE;
  const { id, deadline } = JSON.parse(job.data) as RunData;
  if (job.startedAtMs !== undefined || deadline === undefined || deadline.atMs > atMs) return DONE;
  const error = deadlineError(store.workflow, id, deadline.ms);
  // An earlier attempt may have cancelled the run without telling its parent.
  await store.cancel(jobId, { ...cancelMessage(store.workflow, id, deadline.atMs), error }, held.job.attempt > 1);
  return DONE;
}

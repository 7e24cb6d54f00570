/** Recognises the commonest requests to a queue, for which the stores have short paths. */
import type { NewQueueJob, QueueSettlement } from '../../ports/queue-store.ts';

/** Whether the request has one job, with a random id, and without a key, a dedupe key, a delay, a version or terms. */
export function isOnePlainJob(jobs: readonly NewQueueJob[]): boolean {
  if (jobs.length !== 1) return false;
  const { key, dedupeKey, delayMs, runAtMs, isNamed, version, terms } = jobs[0]!;
  return delayMs === 0 && isNamed !== true && (key ?? dedupeKey ?? runAtMs ?? version ?? terms) === undefined;
}

/** Whether the settlement completes its job, and stores nothing else. */
export const isBareCompletion = (settlement: QueueSettlement): boolean =>
  settlement.kind === 'complete' &&
  settlement.isAbandoned !== true &&
  (settlement.result ?? settlement.progress ?? settlement.options ?? settlement.follows) === undefined;

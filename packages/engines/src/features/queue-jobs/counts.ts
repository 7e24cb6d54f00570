/** Counts the jobs of a queue at a cost that the finished ones cannot raise without bound. */
import type { QueueCounts, QueueJobState, QueueStore } from '../../ports/queue-store.ts';

/** By default, the count of a finished state may stop here. */
export const FINISHED_COUNT_MAX = 100_000;

const FINISHED_LIMITS = { completed: FINISHED_COUNT_MAX, dead: FINISHED_COUNT_MAX, cancelled: FINISHED_COUNT_MAX };

/** The number of jobs in each state, and whether the queue is paused. */
export interface QueueJobCounts extends QueueCounts {
  /**
   * The states that may have more jobs, because counting has stopped. A `limit` that you have set is not reported,
   * except with `errorGroup`.
   */
  readonly capped?: readonly QueueJobState[];
}

/** Counts up to `limit` in each state. Without it, only the counts of finished jobs may stop. */
export async function countsUpTo(
  store: Pick<QueueStore, 'counts'>,
  queue: string,
  limit: number | undefined,
): Promise<QueueJobCounts> {
  if (limit !== undefined) return store.counts(queue, limit);
  const counts = await store.counts(queue, Number.MAX_SAFE_INTEGER, FINISHED_LIMITS);
  const capped = (['completed', 'dead', 'cancelled'] as const).filter((state) => counts[state] === FINISHED_COUNT_MAX);
  return capped.length === 0 ? counts : { ...counts, capped };
}

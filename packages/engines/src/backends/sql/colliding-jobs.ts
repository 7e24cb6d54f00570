/** How the SQL stores add jobs that other senders may be adding too, without deadlocks or long waits for row locks. */
import type { NewQueueJob } from '../../ports/queue-store.ts';
import { backoff } from '../../runtime/async/retry.ts';
import { type EngineEnv, sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

/** How long an `add` waits for an open transaction that has written the same job. It is below the default timeout. */
const LOCK_WAIT_MAX_MS = 4000;

/** Whether another sender may be adding the same job. */
export const mayCollide = ({ dedupeKey, isNamed }: NewQueueJob): boolean => dedupeKey !== undefined || isNamed === true;

/** The jobs of an ordered key share a name, so that sorting keeps their order. */
function lockName({ id, key, keyConcurrentMax, dedupeKey, isNamed }: NewQueueJob): string {
  if (key !== undefined && keyConcurrentMax === 1) return `key ${key}`;
  if (dedupeKey !== undefined) return `dedupe ${dedupeKey}`;
  return isNamed === true ? `id ${id}` : '';
}

/**
 * Returns the jobs of a batch in the order in which an SQL store inserts them. Overlapping batches then lock their rows
 * in the same order, and do not deadlock. The store adds `offsetUs` to the time at which a job is due, so that the jobs
 * are still claimed in the caller's order.
 */
export function inLockOrder(jobs: readonly NewQueueJob[]): { readonly job: NewQueueJob; readonly offsetUs: number }[] {
  if (!jobs.some(mayCollide)) return jobs.map((job) => ({ job, offsetUs: 0 }));
  const named = jobs.map((job, offsetUs) => ({ job, offsetUs, name: lockName(job) }));
  return named.sort((a, b) => (a.name === b.name ? 0 : a.name < b.name ? -1 : 1));
}

/** Repeats `attempt` while it meets a lock. It holds no connection in between, so waiting adds cannot fill the pool. */
export async function untilUnlocked<T>(
  env: EngineEnv,
  server: string,
  attempt: () => Promise<T | 'locked'>,
): Promise<T> {
  const startedAt = env.clock.monotonic();
  const delayMs = backoff(env, { baseMs: 5, capMs: 400, jitter: { kind: 'equal' } });
  for (let tries = 1; ; tries++) {
    const result = await attempt();
    if (result !== 'locked') return result;
    if (env.clock.monotonic() - startedAt >= LOCK_WAIT_MAX_MS) {
      const message = `${server}: an open transaction has added or debounced a job with the same id or dedupeKey: try again when it has ended`;
      throw new EngineError('unavailable', message, { outcome: 'not-applied' });
    }
    await sleep(env, delayMs(tries));
  }
}

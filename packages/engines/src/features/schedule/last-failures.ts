import { withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { storedIdOf } from '../queue-jobs/job-ids.ts';
import { queueStoreOf } from '../queue-jobs/store.ts';
import type { ScheduleInfo } from './options.ts';
import type { ScheduleTarget } from './timers.ts';

/** Sets `last.failure` of the schedules whose latest run or job has failed. */
export async function withLastFailures<I>(
  context: Context<unknown>,
  { queue, subject, timeoutMs, failureOf }: ScheduleTarget & { readonly timeoutMs: number },
  schedules: readonly ScheduleInfo<I>[],
): Promise<readonly ScheduleInfo<I>[]> {
  const get = async (ids: readonly string[], valueMaxBytes?: number) => {
    const read = () => queueStoreOf(context).get(queue, ids, valueMaxBytes);
    return ids.length === 0 ? [] : withTimeout(context.env, timeoutMs, `request for ${subject}`, read);
  };
  const ids = schedules.map(({ last }) => last?.id && storedIdOf(queue, last.id));
  const jobs = await get(
    ids.filter((id) => id !== undefined),
    0,
  );
  const failed = jobs.filter(({ state, index }) => state === 'dead' || index?.phase === 'failed').map(({ id }) => id);
  const failures = new Map((await get(failed)).map((job) => [job.id, failureOf(job)]));
  return schedules.map((schedule, at) => {
    const failure = failures.get(ids[at]!);
    return failure === undefined ? schedule : { ...schedule, last: { ...schedule.last!, failure } };
  });
}

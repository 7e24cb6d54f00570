/** Counts and lists the jobs of a queue. The cluster counts a range of keys in logarithmic time. */
import type { QueueCounts, QueueJobState, QueueStore, StoredQueueJob } from '../../../ports/queue-store.ts';
import { invalidCursor } from '../../support/queue-limits.ts';
import { isFinished, type JobStage, publicState, WAITING_STAGES } from '../../support/queue-stages.ts';
import type { JobTable } from './job-table.ts';
import { BACKLOG, idIn, stagePrefix, timeKey } from './layout.ts';

const CURSOR = /^([a-z]+)\/([\da-f]+)$/;

export async function getJobs(table: JobTable, ids: readonly string[]): Promise<StoredQueueJob[]> {
  const textOf = async (key: string): Promise<string | undefined> => (await table.directory.get(key))?.value;
  const jobs = (await table.load(ids)).map(async ({ job, at }): Promise<StoredQueueJob[]> => {
    const { id, options, key, attempt, crashes, priority, progress, error } = job;
    const state = publicState(job.stage, job.due <= at.now);
    // In this order, a result is missing only if the payload is too, because the job has been deleted.
    const result = state === 'completed' ? await textOf(`result/${id}`) : undefined;
    const data = await textOf(`data/${id}`);
    if (data === undefined) return [];
    const times = {
      addedAtMs: job.added,
      runAtMs: state === 'delayed' ? job.due : undefined,
      startedAtMs: job.started,
      finishedAtMs: isFinished(state) ? job.due : undefined,
    };
    return [{ id, data, options, key, attempt, crashes, state, priority, progress, result, error, ...times }];
  });
  return (await Promise.all(jobs)).flat();
}

export async function listJobs(
  table: JobTable,
  state: QueueJobState,
  limit: number,
  cursor: string | undefined,
): ReturnType<QueueStore['list']> {
  const stages = state === 'waiting' ? WAITING_STAGES : [state];
  const [, cursorStage, after] = CURSOR.exec(cursor ?? '') ?? [];
  const first = cursor === undefined ? 0 : stages.indexOf(cursorStage as JobStage);
  if (first < 0) throw invalidCursor(cursor);
  const notDue = timeKey(table.now + 1);
  const keys: string[] = [];
  for (const stage of stages.slice(first)) {
    if (keys.length > limit) break;
    const last = stage === cursorStage ? after : undefined;
    const next = last === undefined ? '' : `${last}\0`;
    const bounds = isFinished(state)
      ? { to: last, isReversed: true }
      : {
          from: state === 'delayed' && next < notDue ? notDue : next,
          to: state === 'waiting' && stage === 'delayed' ? notDue : undefined,
        };
    const { entries } = await table.directory.scan(stagePrefix(stage), { limit: limit + 1 - keys.length, ...bounds });
    keys.push(...entries.map(({ key }) => key.slice(key.indexOf('/') + 1)));
  }
  const jobs = await getJobs(table, keys.slice(0, limit).map(idIn));
  return { jobs: jobs.filter((job) => job.state === state), next: keys.length > limit ? keys[limit - 1] : undefined };
}

export async function countJobs({ directory, now }: JobTable, limit: number): Promise<QueueCounts> {
  const { revision, count: open } = await directory.scan(BACKLOG, { limit: 0 });
  const count = async (prefix: string, from?: string): Promise<number> =>
    (await directory.scan(prefix, { limit: 0, from, revision })).count;
  const [delayed, running, completed, dead, cancelled, paused] = await Promise.all([
    count(stagePrefix('delayed'), timeKey(now + 1)),
    count(stagePrefix('running')),
    count(stagePrefix('completed')),
    count(stagePrefix('dead')),
    count(stagePrefix('cancelled')),
    count('paused'),
  ]);
  return {
    waiting: Math.min(limit, open - delayed - running - dead),
    delayed: Math.min(limit, delayed),
    running: Math.min(limit, running),
    completed: Math.min(limit, completed),
    dead: Math.min(limit, dead),
    cancelled: Math.min(limit, cancelled),
    isPaused: paused > 0,
  };
}

/** Counts and lists the jobs of a queue. The cluster counts a range of keys in logarithmic time. */
import type {
  FinishRange,
  QueueCounts,
  QueueJobState,
  QueueStore,
  StoredQueueJob,
} from '../../../ports/queue-store.ts';
import { beyondRank, exceeds, storedOf, timeKey } from '../../queue-model/job.ts';
import { fitting } from '../../queue-model/reading.ts';
import { invalidCursor } from '../../support/queues/queue-limits.ts';
import { isFinished, type JobStage, WAITING_STAGES } from '../../support/queues/queue-stages.ts';
import { type IndexEntry, scanIndex } from './bundles.ts';
import type { JobTable } from './job-table.ts';
import { BACKLOG, idIn, stagePrefix } from './layout.ts';
import type { LoadedJob } from './stored-job.ts';

const CURSOR = /^([a-z]+)\/(v?[\da-f]+)$/;

export async function getJobs(
  table: JobTable,
  ids: readonly string[],
  valueMaxBytes?: number,
): Promise<StoredQueueJob[]> {
  return withValues(table, await table.load([...new Set(ids)], undefined, 0), valueMaxBytes);
}

async function withValues(
  table: JobTable,
  jobs: readonly LoadedJob[],
  valueMaxBytes?: number,
): Promise<StoredQueueJob[]> {
  const textOf = async (key: string): Promise<string | undefined> => (await table.directory.get(key))?.value;
  const stored = jobs.map(async ({ job, at }): Promise<StoredQueueJob[]> => {
    if (job.stage === 'expired') return [];
    if (exceeds(job, valueMaxBytes)) return [storedOf(job, undefined, at.now)];
    const mayHaveResult = job.resultSize === undefined ? job.stage === 'completed' : job.resultSize > 0;
    const payload = (): Promise<string | undefined> => textOf(`data/${job.id}`);
    const [result, first] = await Promise.all([mayHaveResult ? textOf(`result/${job.id}`) : undefined, payload()]);
    // If the result is missing, the job may have been deleted between the two reads above. Read the payload again. If
    // the payload is now missing too, omit the job instead of returning it without its result.
    const data = mayHaveResult && result === undefined ? await payload() : first;
    return data === undefined ? [] : [storedOf(job, { data, result }, at.now)];
  });
  return (await Promise.all(stored)).flat();
}

/**
 * Returns for how long the longest-waiting job has been due. It reads only the first job of each stage, version and
 * priority.
 */
export async function waitingMs(table: JobTable): Promise<number> {
  const dueTimes = WAITING_STAGES.map(async (stage) => {
    let since = Number.POSITIVE_INFINITY;
    for (let from = ''; ;) {
      const { entries } = await table.scan(stage, { limit: 1, from });
      const [first] = await table.loadIndexed(entries);
      if (first?.job.stage === stage) since = Math.min(since, first.job.due);
      if (entries.length === 0 || stage === 'delayed' || stage === 'blocked') return since;
      from = beyondRank(entries[0]!.key.slice(stagePrefix(stage).length));
    }
  });
  const since = Math.min(...(await Promise.all(dueTimes)));
  return Math.max(0, table.now - since);
}

/**
 * Returns the scan bounds and direction for one page of finished jobs.
 *
 * @param last The index key of the previous page's last job, without the prefix of its stage.
 */
function finishedBounds(
  { sinceMs, untilMs, isEarliestFirst = false }: FinishRange,
  last: string | undefined,
): { from: string; to: string | undefined; isReversed: boolean } {
  const from = sinceMs === undefined ? '' : timeKey(sinceMs);
  const to = untilMs === undefined ? undefined : timeKey(untilMs);
  if (last === undefined) return { from, to, isReversed: !isEarliestFirst };
  if (isEarliestFirst) return { from: last < from ? from : `${last}\0`, to, isReversed: false };
  return { from, to: to !== undefined && to < last ? to : last, isReversed: true };
}

export async function listJobs(
  table: JobTable,
  state: QueueJobState,
  limit: number,
  cursor: string | undefined,
  valueMaxBytes: number | undefined,
  range: FinishRange = {},
): ReturnType<QueueStore['list']> {
  const stages = state === 'waiting' ? WAITING_STAGES : [state];
  const [, cursorStage, after] = CURSOR.exec(cursor ?? '') ?? [];
  const first = cursor === undefined ? 0 : stages.indexOf(cursorStage as JobStage);
  if (first < 0) throw invalidCursor(cursor);
  const notDue = timeKey(table.now + 1);
  const entries: IndexEntry[] = [];
  for (const stage of stages.slice(first)) {
    if (entries.length > limit) break;
    const last = stage === cursorStage ? after : undefined;
    const next = last === undefined ? '' : `${last}\0`;
    const bounds = isFinished(state)
      ? finishedBounds(range, last)
      : {
          from: state === 'delayed' && next < notDue ? notDue : next,
          to: state === 'waiting' && stage === 'delayed' ? notDue : undefined,
        };
    if (bounds.to !== undefined && bounds.from >= bounds.to) continue;
    entries.push(...(await table.scan(stage, { limit: limit + 1 - entries.length, ...bounds })).entries);
  }
  const keys = entries.map(({ key }) => key.slice(key.indexOf('/') + 1));
  const found = await table.loadIndexed(entries.slice(0, limit));
  const page = found.slice(
    0,
    fitting(
      found.map(({ job }) => job),
      valueMaxBytes,
    ).length,
  );
  const length = page.length < found.length ? keys.findIndex((key) => idIn(key) === page.at(-1)!.job.id) + 1 : limit;
  const jobs = await withValues(table, page, valueMaxBytes);
  return { jobs: jobs.filter((job) => job.state === state), next: keys.length > length ? keys[length - 1] : undefined };
}

export async function countJobs({ directory, now }: JobTable, limit: number): Promise<QueueCounts> {
  const { revision, count: open } = await scanIndex(directory, BACKLOG, { limit: 0 });
  const count = async (prefix: string, from?: string): Promise<number> =>
    (await scanIndex(directory, prefix, { limit: 0, from, revision })).count;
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

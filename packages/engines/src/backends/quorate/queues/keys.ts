/** Lists the unfinished jobs and the dead letters of a key. */
import type { KeyedJobs } from '../../../ports/queue-store.ts';
import { isIdle, type Job } from '../../queue-model/job.ts';
import { checkCursor, invalidCursor } from '../../support/queues/queue-limits.ts';
import { change, inRequests } from './directory.ts';
import type { JobTable } from './job-table.ts';
import {
  DEAD_INDEXED,
  deadPrefix,
  IDLE_INDEXED,
  idIn,
  idlePrefix,
  linePrefix,
  slotPrefix,
  stagePrefix,
} from './layout.ts';

const CURSOR = /^([0-2])\/([\da-f]+)$/;
const PAGE = 1000;

/**
 * Two indexes that earlier releases did not write. Both list jobs by their key: `delayed` has the delayed jobs of
 * unordered keys, and `dead` has the dead letters. When an index is first used, `indexEarlierJobs` adds the existing
 * jobs to it. It then writes the cluster key named by `marker`, to record that the index is complete.
 */
const LATE_INDEXES = {
  delayed: { marker: IDLE_INDEXED, keyOf: (job: Job) => isIdle(job) && idlePrefix(job.key!) + job.id },
  dead: {
    marker: DEAD_INDEXED,
    keyOf: ({ stage, key, seq, id }: Job) => stage === 'dead' && key !== undefined && deadPrefix(key) + seq + id,
  },
} as const;

async function indexEarlierJobs(table: JobTable, stage: keyof typeof LATE_INDEXES): Promise<void> {
  const { directory } = table;
  const { marker, keyOf } = LATE_INDEXES[stage];
  if ((await directory.get(marker)) !== undefined) return;
  const prefix = stagePrefix(stage);
  for (let from: string | undefined = ''; from !== undefined;) {
    const { entries, count } = await directory.scan(prefix, { limit: PAGE, from });
    const changes = (await table.load(entries.map(({ key }) => idIn(key)))).flatMap(({ job, revision }) => {
      const key = keyOf(job);
      return key === false ? [] : change([directory.isAt(`job/${job.id}`, revision)], [directory.put(key, '')]);
    });
    for (const request of inRequests(changes)) await directory.commit([], request);
    from = count > entries.length ? `${entries.at(-1)!.key.slice(prefix.length)}\0` : undefined;
  }
  await directory.commit([], [], [directory.put(marker, '')]);
}

export async function listDeadOfKey(table: JobTable, key: string, limit: number, cursor?: string): Promise<KeyedJobs> {
  const to = checkCursor(cursor, /^[\da-f]+$/);
  if (to === undefined) await indexEarlierJobs(table, 'dead');
  const prefix = deadPrefix(key);
  const { entries } = await table.directory.scan(prefix, { limit, to, isReversed: true });
  return { ids: entries.map((entry) => idIn(entry.key)), next: entries[limit - 1]?.key.slice(prefix.length) };
}

export async function listKey(table: JobTable, key: string, limit: number, cursor?: string): Promise<KeyedJobs> {
  const [, first, after] = cursor === undefined ? ['', '0'] : (CURSOR.exec(cursor) ?? []);
  if (first === undefined) throw invalidCursor(cursor);
  if (cursor === undefined) await indexEarlierJobs(table, 'delayed');
  const prefixes = [idlePrefix(key), linePrefix(key), slotPrefix(key)];
  const ids: string[] = [];
  for (let part = Number(first); part < prefixes.length; part++) {
    const prefix = prefixes[part]!;
    const from = part === Number(first) && after !== undefined ? `${after}\0` : '';
    const { entries } = await table.directory.scan(prefix, { limit: limit - ids.length, from });
    ids.push(...entries.map((entry) => idIn(entry.key)));
    if (ids.length === limit) return { ids, next: `${part}/${entries.at(-1)!.key.slice(prefix.length)}` };
  }
  return { ids, next: undefined };
}

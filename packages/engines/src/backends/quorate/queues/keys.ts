/** Lists the unfinished jobs of a key. */
import type { KeyedJobs } from '../../../ports/queue-store.ts';
import { isIdle } from '../../queue-model/job.ts';
import { invalidCursor } from '../../support/queue-limits.ts';
import { change, inRequests } from './directory.ts';
import type { JobTable } from './job-table.ts';
import { IDLE_INDEXED, idIn, idlePrefix, linePrefix, slotPrefix, stagePrefix } from './layout.ts';

const CURSOR = /^([0-2])\/([\da-f]+)$/;
const PAGE = 1000;

/** Earlier releases did not index the delayed jobs of unordered keys. */
async function indexIdleJobs(table: JobTable): Promise<void> {
  const { directory } = table;
  if ((await directory.get(IDLE_INDEXED)) !== undefined) return;
  const prefix = stagePrefix('delayed');
  for (let from: string | undefined = ''; from !== undefined;) {
    const { entries, count } = await directory.scan(prefix, { limit: PAGE, from });
    const idle = (await table.load(entries.map(({ key }) => idIn(key)))).filter(({ job }) => isIdle(job));
    const changes = idle.map(({ job, revision }) =>
      change([directory.isAt(`job/${job.id}`, revision)], [directory.put(idlePrefix(job.key!) + job.id, '')]),
    );
    for (const request of inRequests(changes)) await directory.commit([], request);
    from = count > entries.length ? `${entries.at(-1)!.key.slice(prefix.length)}\0` : undefined;
  }
  await directory.commit([], [], [directory.put(IDLE_INDEXED, '')]);
}

export async function listKey(table: JobTable, key: string, limit: number, cursor?: string): Promise<KeyedJobs> {
  const [, first, after] = cursor === undefined ? ['', '0'] : (CURSOR.exec(cursor) ?? []);
  if (first === undefined) throw invalidCursor(cursor);
  if (cursor === undefined) await indexIdleJobs(table);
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

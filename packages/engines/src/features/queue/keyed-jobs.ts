/** Finds the unfinished jobs of one key. */
import type { KeyedJobs, QueueJobState, QueueStore, StoredQueueJob } from '../../ports/queue-store.ts';

export const UNFINISHED: readonly QueueJobState[] = ['delayed', 'waiting', 'running'];

/** A page that may have large values has at most this many jobs, of up to 1 MiB each. */
const LARGE_JOBS_MAX = 100;

export interface Target {
  readonly name: string;
  readonly store: Omit<QueueStore, 'add' | 'completeWithin'>;
  request<T>(send: () => Promise<T>): Promise<T>;
}

/** Returns a page of the ids of the key's unfinished jobs. */
export async function keyedPage(
  { name, store, request }: Target,
  key: string,
  limit: number,
  cursor: string | undefined,
): Promise<KeyedJobs> {
  if (store.listKey !== undefined) return request(() => store.listKey!(name, key, limit, cursor));
  // A store without that index is read state by state.
  const part = Number(cursor?.[0] ?? 0);
  const { jobs, next } = await request(() =>
    store.list(name, UNFINISHED[part]!, limit, cursor?.slice(1) || undefined, 0),
  );
  const following = part + 1 < UNFINISHED.length ? `${part + 1}` : undefined;
  return { ids: jobs.filter((job) => job.key === key).map(({ id }) => id), next: next ? part + next : following };
}

/** Reads jobs in order, if they have the key and one of the states. */
export async function readKeyed(
  { name, store, request }: Target,
  { key, states }: { readonly key: string; readonly states: readonly QueueJobState[] },
  ids: readonly string[],
  valueMaxBytes: number | undefined,
): Promise<StoredQueueJob[]> {
  if (ids.length === 0) return [];
  const found = new Map((await request(() => store.get(name, ids, valueMaxBytes))).map((job) => [job.id, job]));
  return [...new Set(ids)]
    .flatMap((id) => found.get(id) ?? [])
    .filter((job) => job.key === key && states.includes(job.state));
}

/** Like `QueueStore.list`, for one key. */
export async function listKeyed(
  target: Target,
  filter: { readonly key: string; readonly state: QueueJobState },
  page: { readonly limit: number; readonly cursor: string | undefined; readonly valueMaxBytes: number | undefined },
): Promise<{ readonly jobs: readonly StoredQueueJob[]; readonly next: string | undefined }> {
  const { key, state } = filter;
  const { valueMaxBytes } = page;
  const limit = (valueMaxBytes ?? Infinity) > 65_536 ? Math.min(page.limit, LARGE_JOBS_MAX) : page.limit;
  for (let { cursor } = page; ;) {
    const { ids, next } = await keyedPage(target, key, limit, cursor);
    const jobs = await readKeyed(target, { key, states: [state] }, ids, valueMaxBytes);
    if (jobs.length > 0 || next === undefined) return { jobs, next };
    cursor = next;
  }
}

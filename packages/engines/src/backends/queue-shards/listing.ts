/** Lists the jobs of all shards of a queue. */
import type {
  FinishedJobState,
  FinishRange,
  QueueJobState,
  QueueStore,
  StoredQueueJob,
} from '../../ports/queue-store.ts';
import { CLAIM_MAX_BYTES, invalidCursor } from '../support/queues/queue-limits.ts';
import type { ShardSet } from './shard-set.ts';
import type { FinishedPosition } from './shard-store.ts';

type Page = Awaited<ReturnType<QueueStore['list']>>;

export interface Listing<State> {
  readonly state: State;
  readonly limit: number;
  readonly cursor: string | undefined;
  readonly valueMaxBytes: number | undefined;
}

const sizeOf = ({ data, result, options, progress }: StoredQueueJob): number =>
  data.length + (result?.length ?? 0) + (options?.length ?? 0) + (progress?.length ?? 0);

/** Lists one shard after another. The cursor has the shard's index, followed by that shard's own cursor. */
export async function listUnfinished(shards: ShardSet, listing: Listing<QueueJobState>): Promise<Page> {
  const { state, limit, cursor, valueMaxBytes } = listing;
  const [, first, rest] = /^(\d+)(?: (.+))?$/.exec(cursor ?? '0') ?? [];
  if (!(Number(first) < shards.names.length)) throw invalidCursor(cursor);
  const jobs: StoredQueueJob[] = [];
  let size = 0;
  for (let shard = Number(first), own = rest; shard < shards.names.length; shard++, own = undefined) {
    const isFull = jobs.length === limit || size > CLAIM_MAX_BYTES;
    // If the page is full, the remaining shards are still checked for one job, so that the last page has no cursor.
    const [count, maxBytes] = isFull ? [1, 0] : [limit - jobs.length, valueMaxBytes];
    const page = await shards.store.queues.list(shards.names[shard]!, state, count, own, maxBytes);
    if (isFull && page.jobs.length > 0) return { jobs, next: String(shard) };
    jobs.push(...page.jobs);
    for (const job of page.jobs) size += sizeOf(job);
    if (page.next !== undefined) return { jobs, next: `${shard} ${page.next}` };
  }
  return { jobs, next: undefined };
}

/** Lists the finished jobs of all shards, merged by finish time. The cursor has the last job's position and shard. */
export async function listFinished(
  shards: ShardSet,
  listing: Listing<FinishedJobState>,
  range: FinishRange,
): Promise<Page> {
  const { state, limit, cursor, valueMaxBytes } = listing;
  if (cursor !== undefined && !/^\d{1,15} \d{1,15} \d{1,3}$/.test(cursor)) throw invalidCursor(cursor);
  const [timeMs, seq, lastShard] = cursor?.split(' ').map(Number) ?? [];
  const direction = range.isEarliestFirst === true ? -1 : 1;
  // `startOf` returns the finish time and `seq` after which a shard's listing continues. Jobs in different shards can
  // be equal in both, and are then listed in shard order. So a shard after `lastShard` may still have an unlisted job
  // that equals the cursor. For those shards, `seq` is moved back by one to include that job.
  const startOf = (shard: number): FinishedPosition | undefined =>
    cursor === undefined ? undefined : { timeMs: timeMs!, seq: shard > lastShard! ? seq! + direction : seq! };
  const { items, lastOf, hasMore } = await merge<StoredQueueJob & FinishedPosition>(shards, {
    limit,
    sizeOf,
    compare: (a, b) => direction * (b.timeMs - a.timeMs || b.seq - a.seq),
    async read(name, shard, count, last) {
      const { jobs, hasMore } = await shards.store.listFinished(
        name,
        state,
        count,
        last ?? startOf(shard),
        valueMaxBytes,
        range,
      );
      return { items: jobs, hasMore };
    },
  });
  const next = hasMore ? `${items.at(-1)!.timeMs} ${items.at(-1)!.seq} ${lastOf}` : undefined;
  return { jobs: items.map(({ timeMs: _timeMs, seq: _seq, ...job }) => job), next };
}

interface Source<T> {
  readonly items: readonly T[];
  readonly hasMore: boolean;
}

interface Merge<T> {
  readonly limit: number;
  sizeOf(item: T): number;
  compare(a: T, b: T): number;
  /**
   * Reads up to `count` items of one shard. It starts after the item `last`, or at the beginning if `last` is
   * undefined.
   */
  read(name: string, shard: number, count: number, last: T | undefined): Promise<Source<T>>;
}

/** Merges the sorted listings of all shards into one page. `lastOf` is the shard of its last item. */
export async function merge<T>(shards: ShardSet, options: Merge<T>): Promise<Source<T> & { readonly lastOf: number }> {
  const { limit, sizeOf, compare, read } = options;
  const share = Math.min(limit, Math.ceil((2 * limit) / shards.names.length));
  const sources = await shards.toAll((name, shard) => read(name, shard, share, undefined));
  const taken = sources.map(() => 0);
  const items: T[] = [];
  let size = 0;
  for (let lastOf = 0; ;) {
    let best: number | undefined;
    for (const [shard, source] of sources.entries()) {
      const head = source.items[taken[shard]!];
      if (head !== undefined && (best === undefined || compare(head, sources[best]!.items[taken[best]!]!) < 0))
        best = shard;
    }
    if (best === undefined || items.length === limit || size > CLAIM_MAX_BYTES)
      return { items, hasMore: best !== undefined, lastOf };
    const item = sources[best]!.items[taken[best]!++]!;
    items.push(item);
    size += sizeOf(item);
    lastOf = best;
    if (taken[best] === sources[best]!.items.length && sources[best]!.hasMore) {
      sources[best] = await read(shards.names[best]!, best, Math.max(1, limit - items.length), item);
      taken[best] = 0;
    }
  }
}

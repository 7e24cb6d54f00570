/** The queue port for one queue with shards. Each method passes the call on to the shards that it concerns. */
import type { JournalPage, JournalRead } from '../../ports/journal-store.ts';
import type { QueueCounts, QueueJobState, QueueRetention, QueueStore } from '../../ports/queue-store.ts';
import { MAINTAIN_MAX } from '../support/queues/queue-limits.ts';
import { isFinished } from '../support/queues/queue-stages.ts';
import { ShardedAdd } from './adding.ts';
import { ShardedClaims } from './claims.ts';
import { deleteUnusedForwards, locate, type Missing } from './forwards.ts';
import { listFinished, listUnfinished } from './listing.ts';
import { type ShardSet, sumOf } from './shard-set.ts';

/**
 * `Unrouted` and `Transactional` name the members of `QueueStore` that `ShardedQueue` omits. The `Unrouted` ones work
 * without knowing a job's shard: wake-ups, for example, carry the name of the whole queue. The `Transactional` ones
 * need transactions, which no backend with shards has.
 */
type Unrouted =
  | 'names'
  | 'wakeups'
  | 'endings'
  | 'outputs'
  | 'announceReply'
  | 'declareShards'
  | 'claimWaiter'
  | 'prefersBatches'
  | 'routeOf';
type Transactional = 'completeWithin' | 'pin' | 'appendWithin' | 'payloadWithin' | 'jobsOfKey' | 'idsWithPrefix';

/**
 * The `QueueStore` methods that are routed to shards. They are bound to one queue, so they lack the `queue` parameter.
 */
export type ShardedQueue = {
  readonly [Method in keyof Omit<QueueStore, Unrouted | Transactional>]: QueueStore[Method] extends (
    queue: string,
    ...parameters: infer Rest
  ) => infer Result
    ? (...parameters: Rest) => Result
    : never;
};

const STATES: readonly QueueJobState[] = ['waiting', 'delayed', 'running', 'completed', 'dead', 'cancelled'];

export function shardedQueue(shards: ShardSet): ShardedQueue {
  const { queues } = shards.store;
  const claims = new ShardedClaims(shards);
  const byId = async <T>(ids: readonly string[], send: (name: string, ids: string[]) => Promise<T>): Promise<T[]> =>
    shards.toEach(ids, await locate(shards, ids, 'half'), send);
  const shardsOf = (jobs: readonly { readonly id: string }[], missing: Missing = 'none'): Promise<number[]> =>
    locate(
      shards,
      jobs.map(({ id }) => id),
      missing,
    );
  return {
    add: (jobs) => new ShardedAdd(shards, jobs).run(),
    exchange: (settlements, claim) => claims.exchange(settlements, claim),
    async extend(held, ttlMs) {
      const send = (name: string, own: typeof held) => queues.extend(name, own, ttlMs);
      const results = await shards.toEach(held, await claims.shardsOf(held), send);
      const lost = results.flatMap((result) => result.lost);
      for (const id of lost) claims.forget(id);
      return { lost, cancelled: results.flatMap((result) => result.cancelled) };
    },
    maintain(retention) {
      claims.forgetDue();
      return maintain(shards, retention);
    },
    cancel: async (ids, ...rest) => sumOf(await byId(ids, (name, own) => queues.cancel(name, own, ...rest))),
    update: async (ids, ...rest) => sumOf(await byId(ids, (name, own) => queues.update(name, own, ...rest))),
    delete: async (ids, ...rest) => sumOf(await byId(ids, (name, own) => queues.delete(name, own, ...rest))),
    get: async (ids, ...rest) => (await byId(ids, (name, own) => queues.get(name, own, ...rest))).flat(),
    async redrive(which, ...rest) {
      if (typeof which === 'number') return shardByShard(shards, which, (name, limit) => queues.redrive(name, limit));
      return sumOf(await byId(which, (name, own) => queues.redrive(name, own, ...rest)));
    },
    async purge(state, limit) {
      const count = await shardByShard(shards, limit, (name, left) => queues.purge(name, state, left));
      // After purging the last expired jobs, also delete unused forwarding records. Workers normally delete them, but
      // the queue may no longer have workers. If more records may remain, return `limit`, so that the caller purges
      // again.
      if (state !== 'expired' || count === limit) return count;
      return (await deleteUnusedForwards(shards, 'all')) >= MAINTAIN_MAX ? limit : count;
    },
    setPaused: async (isPaused) => void (await shards.toAll((name) => queues.setPaused(name, isPaused))),
    list: (state, limit, cursor, valueMaxBytes, range = {}) =>
      isFinished(state)
        ? listFinished(shards, { state, limit, cursor, valueMaxBytes }, range)
        : listUnfinished(shards, { state, limit, cursor, valueMaxBytes }),
    listKey: (key, ...rest) => queues.listKey(shards.names[shards.ofKey(key)]!, key, ...rest),
    listDeadOfKey: (key, ...rest) => queues.listDeadOfKey(shards.names[shards.ofKey(key)]!, key, ...rest),
    counts: async (limit) => totalOf(await shards.toAll((name) => queues.counts(name, limit)), limit),
    waitingMs: async () => Math.max(...(await shards.toAll((name) => queues.waitingMs(name)))),

    append: async (writes, ttlMs) =>
      shards.map(writes, await claims.shardsOf(writes), (name, own) => queues.append(name, own, ttlMs)),
    appendOutput: async (writes, ...rest) =>
      shards.map(writes, await claims.shardsOf(writes), (name, own) => queues.appendOutput(name, own, ...rest)),
    post: async (writes, ...rest) =>
      shards.map(writes, await shardsOf(writes), (name, own) => queues.post(name, own, ...rest)),
    load: async (reads) => load(shards, reads, await claims.shardsOf(reads)),
    async reopen(reopening, ...rest) {
      const [shard] = await shardsOf([reopening]);
      return queues.reopen(shards.names[shard!]!, reopening, ...rest);
    },

    async search(search, limit) {
      const positions = (await shards.toAll((name) => queues.search(name, search, limit))).flat().sort();
      return ('isReversed' in search && search.isReversed ? positions.reverse() : positions).slice(0, limit);
    },
    countPhase: async (phase, limit) =>
      Math.min(limit, sumOf(await shards.toAll((name) => queues.countPhase(name, phase, limit)))),
    addToIndex: async (jobs) =>
      void (await shards.toEach(jobs, await shardsOf(jobs), (name, own) => queues.addToIndex(name, own))),
  };
}

/**
 * Maintains all shards, deletes unused forwarding records, and returns whether work remains. Each count limit of
 * `retention`, such as `keepMax`, is divided among the shards in proportion to their jobs in the limited state.
 */
async function maintain(shards: ShardSet, retention: QueueRetention): Promise<boolean> {
  const { queues } = shards.store;
  const { keepMax, keepCancelledMax = keepMax, keepDeadMax } = retention;
  const isLimited = (keepMax ?? keepCancelledMax ?? keepDeadMax) !== undefined;
  const counts = isLimited ? await shards.toAll((name) => queues.counts(name, Number.MAX_SAFE_INTEGER)) : [];
  const shareOf = (max: number, shard: number, state: QueueJobState): number => {
    const total = sumOf(counts.map((each) => each[state]));
    return total <= max ? max : Math.ceil((max * counts[shard]![state]) / total);
  };
  const haveMore = await shards.toAll((name, shard) =>
    queues.maintain(name, {
      ...retention,
      keepMax: keepMax && shareOf(keepMax, shard, 'completed'),
      keepCancelledMax: keepCancelledMax && shareOf(keepCancelledMax, shard, 'cancelled'),
      keepDeadMax: keepDeadMax && shareOf(keepDeadMax, shard, 'dead'),
    }),
  );
  return (await deleteUnusedForwards(shards, 'due')) >= MAINTAIN_MAX || haveMore.includes(true);
}

/** Calls `change` for one shard after another, until it has changed `limit` jobs in total. Returns that total. */
async function shardByShard(
  shards: ShardSet,
  limit: number,
  change: (name: string, limit: number) => Promise<number>,
): Promise<number> {
  let count = 0;
  for (const name of shards.names) if (count < limit) count += await change(name, limit - count);
  return count;
}

/**
 * Adds up the counts of all shards. The queue counts as paused while any shard is paused, so that an interrupted
 * `pause()` or `resume()` is visible.
 */
function totalOf(counts: readonly QueueCounts[], limit: number): QueueCounts {
  const totals = STATES.map((state) => [state, Math.min(limit, sumOf(counts.map((each) => each[state])))]);
  return { ...Object.fromEntries(totals), isPaused: counts.some(({ isPaused }) => isPaused) };
}

/**
 * Reads journal, inbox or output records from several shards, and merges them into one page. `targets[i]` is the shard
 * of `reads[i]`. If a shard returns only part of a read, the records of all later reads are dropped.
 */
async function load(shards: ShardSet, reads: readonly JournalRead[], targets: readonly number[]): Promise<JournalPage> {
  const results = await shards.map(reads, targets, async (name, own) => {
    const { records, complete } = await shards.store.queues.load(name, own);
    return own.map((_, at) => ({ records: records[at] ?? [], isComplete: at < complete }));
  });
  const open = results.findIndex(({ isComplete }) => !isComplete);
  if (open < 0) return { records: results.map(({ records }) => records), complete: reads.length };
  return { records: results.map(({ records }, at) => (at <= open ? records : [])), complete: open };
}

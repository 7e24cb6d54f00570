/** What a backend provides so that its queues can have shards. See docs/internals/queues.md#shards. */
import type { DueAnswer, DueQuery } from '../../ports/due-work.ts';
import type {
  FinishedJobState,
  FinishRange,
  NewQueueJob,
  QueueStore,
  StoredQueueJob,
} from '../../ports/queue-store.ts';

/** One shard of a queue. */
export interface Shard {
  readonly queue: string;
  /** The number of the shard, from 0. */
  readonly index: number;
  readonly count: number;
}

/**
 * The name under which a shard is stored, as a queue of its own. It cannot collide with the name of an application's
 * queue, which never contains NUL.
 */
export const shardName = ({ queue, index, count }: Shard): string => `${queue}\0${index}\0${count}`;

/** Returns undefined for the name of a whole queue. */
export function shardNamed(name: string): Shard | undefined {
  if (!name.includes('\0')) return undefined;
  const [queue, index, count] = name.split('\0');
  return { queue: queue!, index: Number(index), count: Number(count) };
}

/** What makes two jobs the same: a chosen id, or a dedupe key. */
export type Identity = `id ${string}` | `dedupe ${string}`;

/** A forwarding record: the job with an identity is in another shard than the identity's home. */
export interface Forward {
  readonly identity: Identity;
  /** The index of the job's shard. */
  readonly shard: number;
}

export interface StoredForward extends Forward {
  /** Changes with every write. Undefined if there is no record, because the job is in the home shard. */
  readonly version?: string | undefined;
  /** True while the sender may still be storing the job. It becomes false with `confirm`, or after a few seconds. */
  readonly isPending?: boolean | undefined;
}

export interface ForwardWrite extends Forward {
  /** Identifies the sender. A `reserve` and its `confirm` have the same token. */
  readonly token: string;
  /** The version of a record that is out of date. */
  readonly replaces?: string | undefined;
}

/** The position of a finished job in the listing of its shard. */
export interface FinishedPosition {
  readonly timeMs: number;
  /** Orders the jobs that finished in the same millisecond. */
  readonly seq: number;
}

/** A backend's operations on shards. In each method, `home` and `shard` are the name of a shard. */
export interface ShardStore {
  /** The underlying queue store. It also accepts the names from {@link shardName} as queue names. */
  readonly queues: QueueStore;
  due(queries: readonly DueQuery[]): Promise<readonly (DueAnswer | undefined)[]>;
  /**
   * Permanently stores the number of shards of a queue, unless a number is already stored or the queue is in use
   * without shards. Returns the queue's actual number. Once a queue has shards, `queues` rejects all calls under its
   * plain name.
   */
  fixCount(queue: string, count: number): Promise<number>;
  /** If `queues` has thrown `error` because the queue has shards, returns their number. */
  countIn(error: unknown): number | undefined;
  /** Subscribes to the wake-ups of a shard on its own server, if the backend can. */
  listen(shard: string): void;
  /**
   * Whether `error` says that `queues.add` stored nothing, because the shard has a forwarding record for one of the
   * jobs.
   */
  isForwarded(error: unknown): boolean;
  /** Like `queues.add`, with the same result, but stores no new job. Duplicates are still compared and debounced. */
  probe(shard: string, jobs: readonly NewQueueJob[]): Promise<readonly (string | undefined)[]>;
  /**
   * Reserves identities, by storing pending forwarding records. For each write, it returns undefined on success, or
   * where the job is if the identity already belongs to another shard. A write whose `shard` is the home itself stores
   * no record, and only deletes the one that it `replaces`.
   */
  reserve(home: string, writes: readonly ForwardWrite[]): Promise<readonly (StoredForward | undefined)[]>;
  /**
   * Ends reservations after their jobs are stored, and recreates records that are missing. For each write, it returns
   * false if the identity now belongs to another shard.
   */
  confirm(home: string, writes: readonly ForwardWrite[]): Promise<readonly boolean[]>;
  /** Returns the shard of each job, or undefined if neither the job nor a record is there. */
  locate(home: string, ids: readonly string[]): Promise<readonly (number | undefined)[]>;
  /**
   * Returns one page of forwarding records to check for deleted jobs. With `due`, the older a record is, the less often
   * it is returned.
   */
  forwardsToCheck(home: string, which: 'due' | 'all'): Promise<readonly StoredForward[]>;
  /** Like `queues.list`, for the jobs that follow a position in the order of `range`. */
  listFinished(
    shard: string,
    state: FinishedJobState,
    limit: number,
    last: FinishedPosition | undefined,
    valueMaxBytes: number | undefined,
    range: FinishRange,
  ): Promise<{ readonly jobs: readonly (StoredQueueJob & FinishedPosition)[]; readonly hasMore: boolean }>;
}

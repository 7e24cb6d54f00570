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

/** Parses a name from {@link shardName}. Returns undefined if `name` is an ordinary queue name. */
export function shardNamed(name: string): Shard | undefined {
  if (!name.includes('\0')) return undefined;
  const [queue, index, count] = name.split('\0');
  return { queue: queue!, index: Number(index), count: Number(count) };
}

/** What makes two jobs the same: a chosen id, or a dedupe key. */
export type Identity = `id ${string}` | `dedupe ${string}`;

/**
 * A forwarding record. It is stored in the home shard of `identity`, and says which other shard has the job with that
 * identity.
 */
export interface Forward {
  readonly identity: Identity;
  /** The index of the job's shard. */
  readonly shard: number;
}

export interface StoredForward extends Forward {
  /**
   * Identifies the stored state of the record, and changes with every write. Undefined if the job is in its home shard,
   * so that no record is stored.
   */
  readonly version?: string | undefined;
  /**
   * True while the process that wrote the record may still be storing the job. It becomes false when that process calls
   * `confirm`, or after a few seconds.
   */
  readonly isPending?: boolean | undefined;
}

export interface ForwardWrite extends Forward {
  /** Identifies the `add` call that writes the record. That call passes the same token to `reserve` and `confirm`. */
  readonly token: string;
  /**
   * If the identity's existing record has this `version`, `reserve` deletes it first. Set it once that record's job is
   * known to be gone.
   */
  readonly replaces?: string | undefined;
}

/** The position of a finished job in the listing of its shard. */
export interface FinishedPosition {
  readonly timeMs: number;
  /** Orders the jobs that finished in the same millisecond. */
  readonly seq: number;
}

/**
 * A backend's operations on shards. The parameters `home` and `shard` are shard names, as {@link shardName} returns
 * them.
 */
export interface ShardStore {
  /** The underlying queue store. It also accepts the names from {@link shardName} as queue names. */
  readonly queues: QueueStore;
  due(queries: readonly DueQuery[]): Promise<readonly (DueAnswer | undefined)[]>;
  /**
   * Permanently stores `count` as the number of shards of a queue, unless a number is already stored or the queue is in
   * use without shards. Returns the queue's actual number of shards, which is 1 for a queue without shards. Once a
   * queue has shards, the store `queues` accepts only the names of those shards, and rejects the queue's own name.
   */
  fixCount(queue: string, count: number): Promise<number>;
  /**
   * Extracts a queue's number of shards from `error`. The store `queues` throws such an error if it is called with the
   * name of a queue that has shards. Returns undefined for any other error.
   */
  countIn(error: unknown): number | undefined;
  /** Subscribes to a shard's wake-ups on the server that stores the shard, if the backend supports that. */
  listen(shard: string): void;
  /**
   * Whether `error` says that `queues.add` stored nothing, because the shard has a forwarding record for one of the
   * jobs.
   */
  isForwarded(error: unknown): boolean;
  /**
   * Looks for duplicates of `jobs` in a shard, without storing any new job. Returns the ids that `queues.add` would
   * return. Duplicates are handled as in `add`: their fingerprints are compared, and a debounced duplicate updates the
   * existing job.
   */
  probe(shard: string, jobs: readonly NewQueueJob[]): Promise<readonly (string | undefined)[]>;
  /**
   * Reserves identities, by storing pending forwarding records in the shard `home`. Returns one result per write, which
   * is undefined on success. If the identity already belongs to a shard other than the write's `shard`, the result says
   * which shard has it.
   *
   * A write whose `shard` is the home shard stores no record. Such a write only deletes the existing record, if that
   * record's `version` equals the write's `replaces`.
   */
  reserve(home: string, writes: readonly ForwardWrite[]): Promise<readonly (StoredForward | undefined)[]>;
  /**
   * Confirms the pending forwarding records that `reserve` has stored, and recreates any that are missing. Call it once
   * their jobs are stored. For each write, it returns false if the identity now belongs to another shard.
   */
  confirm(home: string, writes: readonly ForwardWrite[]): Promise<readonly boolean[]>;
  /**
   * Returns the index of the shard that has each job, or undefined if `home` has neither the job nor a forwarding
   * record for it.
   */
  locate(home: string, ids: readonly string[]): Promise<readonly (number | undefined)[]>;
  /**
   * Returns one page of forwarding records, so that the caller can check whether their jobs still exist. With `due`, it
   * returns only records whose next check is due. The older a record is, the less often it is due.
   */
  forwardsToCheck(home: string, which: 'due' | 'all'): Promise<readonly StoredForward[]>;
  /**
   * Lists a shard's finished jobs like `queues.list`, but starts after the position `last` instead of a cursor. Each
   * job is returned with its position.
   */
  listFinished(
    shard: string,
    state: FinishedJobState,
    limit: number,
    last: FinishedPosition | undefined,
    valueMaxBytes: number | undefined,
    range: FinishRange,
  ): Promise<{ readonly jobs: readonly (StoredQueueJob & FinishedPosition)[]; readonly hasMore: boolean }>;
}

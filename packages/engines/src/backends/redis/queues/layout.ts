/**
 * The stored format of a queue in Redis. All its keys share a hash tag. `lua/library/keys.lua` describes them, and
 * `wake-tokens.ts` the lists `wake:*`.
 *
 * A job's `ref` is its sequence number in 12 hexadecimal digits, followed by its id. Sorted sets contain refs, so jobs
 * with equal scores are in the order in which they were added. Times are milliseconds on the server's clock.
 */
import type { JobPhase } from '../../../ports/job-index.ts';
import { shardNamed } from '../../queue-shards/shard-store.ts';
import type { JobStage } from '../../support/queues/queue-stages.ts';
import { tagOfShard } from './shard-tags.ts';

/** The version of the format. It is stored in `meta`, and a script refuses a queue with a later one. */
export const FORMAT = 3;
/**
 * The `format` that marks a queue with shards in its `meta` hash. It exceeds `FORMAT`, so scripts refuse calls under
 * the queue's plain name. The hash also has the number of shards, and all other data is in the shards' own keys.
 */
export const SHARDED_FORMAT = 1000;

export const SEQ_DIGITS = 12;
export const ID_DIGITS = 24;

/** A value of the hash `jobs`, which `encode-job.lua` encodes. Fields that have their default may be left out. */
export interface JobRecord {
  readonly ref: string;
  readonly stage: JobStage | 'versioned';
  readonly added: number;
  /** When a waiting job may run, when a running job's claim expires, or when a finished job finished. */
  readonly due: number;
  /** The length of the payload in bytes. */
  readonly size: number;
  readonly priority?: number;
  readonly options?: string;
  readonly key?: string;
  /** How many jobs with this job's `key` may run concurrently. */
  readonly limit?: number;
  /** The key state: `line` while the job waits for a slot of its key, and `slot` while it has one. */
  readonly turn?: 'line' | 'slot';
  /** Set while the sorted set `lines` lists the job among the unfinished jobs of its key. */
  readonly listed?: true;
  readonly dedupe?: string;
  readonly attempt?: number;
  readonly crashes?: number;
  readonly claim?: string;
  readonly cancelling?: true;
  readonly started?: number;
  readonly progress?: string;
  /**
   * The job's last error. It is JSON-encoded once more, because Lua's JSON parser rejects the lone surrogates that an
   * error message can contain.
   */
  readonly error?: string;
  /** `journal` and `inbox` each count the records that have ever been appended to that list of the job. */
  readonly journal?: number;
  readonly inbox?: number;
  /**
   * The job's version, as `versionText` formats it. It is text, because Lua's JSON encoder keeps only 14 digits of a
   * number.
   */
  readonly version?: string;
  /**
   * The job's entry in the sorted set `offers`, through which claims find jobs with a version. Set only in the stage
   * `versioned`.
   */
  readonly offer?: string;
  /** Set if the application chose the job's id. */
  readonly named?: true;
  readonly fingerprint?: string;
  /** The number and total size of the signals in the inbox. `closed` is set if the inbox refuses further signals. */
  readonly signals?: number;
  readonly signalBytes?: number;
  readonly closed?: true;
  /** The number of records ever appended to the job's output, including those that have been dropped. */
  readonly output?: number;
  /** For each list, the position of the first record that has not been dropped. */
  readonly journalFrom?: number;
  readonly inboxFrom?: number;
  readonly outputFrom?: number;
  /**
   * The terms by which the search index finds the job, separated by spaces. `phase` is the coarse state under which
   * that index lists it.
   */
  readonly terms?: string;
  readonly phase?: JobPhase;
}

export const versionText = (version: number): string => version.toString(16).padStart(13, '0');

/**
 * A shard splits each large hash into several Redis keys, named `<key>:<two digits>`. The two digits come from the
 * job's id, at this offset. In a generated id, they are the last two digits of its timestamp, so jobs that are added
 * together share a few keys.
 */
export const PART_AT = 6;

function keyStart(prefix: string, queue: string): string {
  const shard = shardNamed(queue);
  // A `}` in the queue's name shortens the hash tag. That is harmless, because all its keys still share one tag.
  if (shard === undefined) return `{${prefix}/queue/${queue}}:`;
  return `{${tagOfShard(prefix, shard)}}:${shard.queue}/${shard.index}:`;
}

/** Returns the name of one Redis key of a queue. `queue` may be the name of a shard. */
export const queueKey = (prefix: string, queue: string, suffix: string): string => keyStart(prefix, queue) + suffix;

/**
 * Returns the `KEYS` of a queue script: `meta`, the common prefix of the queue's keys, and for a shard also `forwards`.
 * The script derives all other keys from the prefix.
 *
 * The prefix is deliberately declared as a key, although no such key exists. While a hash slot migrates, Redis Cluster
 * refuses a script that declares a missing key. So a script never runs on a partly migrated queue.
 */
export function queueKeys(prefix: string, queue: string): string[] {
  const start = keyStart(prefix, queue);
  return shardNamed(queue) === undefined ? [`${start}meta`, start] : [`${start}meta`, start, `${start}forwards`];
}

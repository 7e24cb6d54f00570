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
 * The `format` in the `meta` key of a queue with shards. That key also has the number of shards. All other data of the
 * queue is in the shards' own keys.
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
  /** The number of slots of its key. */
  readonly limit?: number;
  /** Whether it is in the line of its key, or has a slot. */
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
  /** JSON text, because Lua's parser rejects the lone surrogates that a message can contain. */
  readonly error?: string;
  /** The number of records in its journal, and in its inbox. */
  readonly journal?: number;
  readonly inbox?: number;
  /** The version in hexadecimal digits of fixed length, because Lua encodes only 14 digits of a number. */
  readonly version?: string;
  /** The job's member of the sorted set `offers`. */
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
  /** The job's terms, separated by spaces, and its phase in the index. */
  readonly terms?: string;
  readonly phase?: JobPhase;
}

export const versionText = (version: number): string => version.toString(16).padStart(13, '0');

/**
 * A shard splits each of its large hashes into parts, selected by the two digits of the job's id at this offset. In a
 * generated id, they are the last digits of the timestamp, so jobs that are added together share few parts.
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
 * No key is named like the prefix itself. Declaring a missing key makes Redis Cluster refuse the script while the hash
 * slot migrates, instead of running it on a part of the queue.
 */
export function queueKeys(prefix: string, queue: string): string[] {
  const start = keyStart(prefix, queue);
  return shardNamed(queue) === undefined ? [`${start}meta`, start] : [`${start}meta`, start, `${start}forwards`];
}

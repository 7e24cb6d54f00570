/**
 * The stored format of a queue in Redis. All its keys share a hash tag. `lua/library/keys.lua` describes them, and
 * `wake-tokens.ts` the lists `wake:*`.
 *
 * A job's `ref` is its sequence number in 12 hexadecimal digits, followed by its id. Sorted sets contain refs, so jobs
 * with equal scores are in the order in which they were added. Times are milliseconds on the server's clock.
 */
import type { JobPhase } from '../../../ports/job-index.ts';
import { shardNamed } from '../../queue-shards/shard-store.ts';
import type { JobStage } from '../../support/queue-stages.ts';
import { tagOfShard } from './shard-tags.ts';

/** The version of the format. It is stored in `meta`, and a script refuses a queue with a later one. */
export const FORMAT = 3;
/** The `format` in the `meta` of a queue with shards. That key also has their number, and is the queue's only one. */
export const SHARDED_FORMAT = 1000;

export const SEQ_DIGITS = 12;
export const ID_DIGITS = 24;

/** A value of the hash `jobs`, which `encode-job.lua` encodes. Fields that have their default may be left out. */
export interface JobRecord {
  readonly ref: string;
  readonly stage: JobStage | 'versioned';
  readonly added: number;
  /** When it may run, when its claim expires, or when it finished. */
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
  /** Set while `lines` lists it under its key. */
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
  /** Set if its id was derived from a name. */
  readonly named?: true;
  readonly fingerprint?: string;
  /** The number and the size of the signals in its inbox, and whether that refuses further ones. */
  readonly signals?: number;
  readonly signalBytes?: number;
  readonly closed?: true;
  /** The number of records that its output has had. */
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
 * A shard divides its large hashes by two digits of the job's id, at this position from 0. In a generated id they follow
 * the time, so a batch needs few parts.
 */
export const PART_AT = 6;

function keyStart(prefix: string, queue: string): string {
  const shard = shardNamed(queue);
  // A brace in the name shortens the hash tag, but does so for all keys alike.
  if (shard === undefined) return `{${prefix}/queue/${queue}}:`;
  return `{${tagOfShard(prefix, shard)}}:${shard.queue}/${shard.index}:`;
}

/** `queue` may be the name of a shard. */
export const queueKey = (prefix: string, queue: string, suffix: string): string => keyStart(prefix, queue) + suffix;

/**
 * Returns the keys that a script declares. It derives all others from the second, which is their common start and never
 * exists. Because of that key, Redis Cluster refuses the script while the slot migrates, instead of running it on a part
 * of the queue. A third key marks a shard.
 */
export function queueKeys(prefix: string, queue: string): string[] {
  const start = keyStart(prefix, queue);
  return shardNamed(queue) === undefined ? [`${start}meta`, start] : [`${start}meta`, start, `${start}forwards`];
}

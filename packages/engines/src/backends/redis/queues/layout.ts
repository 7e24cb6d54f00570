/**
 * The stored format of a queue in Redis. All its keys share a hash tag. `wake-tokens.ts` describes the lists `wake:*`.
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

/**
 * - `meta`: the `format`, the last `position` issued, and `paused`. It exists while the queue has jobs or is paused.
 *   `listed` is 1 once `lines` lists all unfinished jobs with a key, and 2 once it also lists the dead letters. Until
 *   then, `listing` is the cursor of the scan that adds them.
 * - `jobs`, `data`, `results`: by job id, its {@link JobRecord}, its payload and its result.
 * - `dedupe`: by dedupe key, the id of the job that has not started yet.
 * - `slots`: by key, the number of slots in use.
 * - `lists`: by `<job id>/<journal, inbox or output>/<position>`, the records of workflows.
 * - `claims`: by claim id, the number of its jobs that are still running. By `<claim id>/ids`, the ids of all its jobs.
 */
export const HASHES = ['meta', 'jobs', 'data', 'results', 'dedupe', 'slots', 'lists', 'claims'] as const;

/**
 * Sorted sets that are searched by prefix.
 *
 * - `lines`: the jobs that may get a slot of their key, as `<length of key>:<key><ref><number of slots>`. It also
 *   lists every unfinished job with a key, as `!<length of key>:<key><ref>`, and every such dead letter with `?`.
 * - `ranks`: those of unordered keys again, as `<length of key>:<key><rank of priority><ref>`. Earlier releases do not
 *   maintain it, so a job may lack its member, and a member may outlive its job's place in the line.
 * - `offers`: the jobs of the stage `versioned`, as `<r or s for a suspect><version><rank of priority><position><ref>`.
 * - `terms`: the index of the jobs that have terms, as `<term or #phase>/<time added><ref>`.
 */
export const INDEXES = ['lines', 'ranks', 'offers', 'terms'] as const;

/**
 * Each job is in exactly one of these sorted sets.
 *
 * - `ready`, `suspect`: it can be claimed. The score combines its priority and position.
 * - `versioned`: likewise, but it has a version. Claims find it through `offers`.
 * - `blocked`: it is due, but has no slot of its key.
 * - The others are scored by the job's `due`.
 */
export const STAGES = [
  'ready',
  'suspect',
  'versioned',
  'blocked',
  'delayed',
  'running',
  'completed',
  'dead',
  'cancelled',
  'expired',
] as const;

export const SEQ_DIGITS = 12;
export const ID_DIGITS = 24;

/** A value of the hash `jobs`, which `job-record.ts` encodes. Fields that have their default may be left out. */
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
 * The keys that only a shard has.
 *
 * - `forwards`: by identity, a forwarding record as JSON.
 * - `forward-checks`: the same identities, scored by the time at which to check that their job still exists.
 */
export const SHARD_KEYS = ['forwards', 'forward-checks'] as const;

/**
 * Redis cannot move a key of more than 512 MB. So a shard divides each of these hashes into `<key>:<part>`, where the
 * part is two digits of the job's id.
 */
export const DIVIDED_HASHES = ['jobs', 'data', 'results', 'lists'] as const;
/** The position of those digits, from 0. In a generated id they follow the time, so a batch needs few parts. */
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

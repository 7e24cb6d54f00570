/**
 * The inputs, effects and messages of a log replica: the contract between the kernel (`log-replica.ts`), the driver and
 * the wire codec.
 *
 * Indexes start at 0. Ends and marks are exclusive: `end` is the index of the next record, and the records below the
 * high-water mark are acknowledged. The kernel never sees payloads. The driver stores the log, and attaches the records
 * [from, from + count) to each `records` message.
 */
import type { Instant } from '../../base/index.ts';
import type { GenerationStart, LogPosition } from './generation-history.ts';
import type { ReplicationMode } from './replication-mode.ts';

export type LogMessage =
  /**
   * A follower requests the records from `from` on. `latest` is the generation of its last record (0 if it has none),
   * and `mark` is its high-water mark. `answered` is the id of the last response that it received (0 if none). `held`
   * is as in the `held` message, or undefined if the follower is not yet synced.
   */
  | {
      readonly kind: 'fetch';
      readonly generation: number;
      readonly id: number;
      readonly from: number;
      readonly latest: number;
      readonly mark: number;
      readonly answered: number;
      readonly held: number | undefined;
    }
  /** The follower's log durably matches the leader's up to `end`. */
  | { readonly kind: 'held'; readonly generation: number; readonly end: number }
  /**
   * `count` records (possibly none) starting at `from`, written in generation `run`. The leader's own generation starts
   * at `generationStart`. Everything that any leader acknowledged more than `confirmedAgoMs` before the fetch arrived
   * is below `mark`. That value can be negative, and is undefined until the leader has confirmed its leadership.
   */
  | {
      readonly kind: 'records';
      readonly generation: number;
      readonly id: number;
      readonly from: number;
      readonly count: number;
      readonly run: number;
      readonly mark: number;
      readonly lowMark: number;
      readonly generationStart: number;
      readonly confirmedAgoMs: number | undefined;
    }
  /**
   * The follower's log is not a prefix of the leader's. `run` is the leader's largest generation not above `latest`,
   * and it ends at `end`.
   */
  | {
      readonly kind: 'diverged';
      readonly generation: number;
      readonly id: number;
      readonly run: number;
      readonly end: number;
    }
  /** The leader has dropped the records that the follower needs, or the logs share none. Restart the log at `start`. */
  | { readonly kind: 'restart'; readonly generation: number; readonly id: number; readonly start: number }
  /** From a failover: promise to reject generations below this one, and report the log's position. */
  | { readonly kind: 'fence'; readonly generation: number }
  /** The response to `fence`. The durable log is complete up to the start of generation `synced`, and ends at `end`. */
  | { readonly kind: 'position'; readonly generation: number; readonly synced: number; readonly end: number }
  /** The recipient's generation is stale, because the sender has promised a higher one. */
  | { readonly kind: 'superseded'; readonly generation: number };

/**
 * The replicas that have every acknowledged record, as decided by the controller. Each decision increments `version`.
 */
export interface InSync {
  readonly version: number;
  readonly members: readonly string[];
}

export type LogInput =
  /**
   * Appends `count` records. Results in `persist` followed by `acknowledged` or `unknown`, or in `refused` alone. Ids
   * must be unique.
   */
  | { readonly kind: 'append'; readonly id: number; readonly count: number }
  | { readonly kind: 'message'; readonly from: string; readonly message: LogMessage }
  /** `Failover` chose this replica as the only leader of `generation`. `inSync` is required in synchronous mode. */
  | {
      readonly kind: 'lead';
      readonly generation: number;
      readonly replicas: readonly string[];
      readonly inSync?: InSync;
    }
  | { readonly kind: 'follow'; readonly generation: number; readonly leader: string }
  /** Everything up to and including `ticket` is durable. */
  | { readonly kind: 'persisted'; readonly ticket: number }
  /** The controller's current in-sync set. Send it in response to every `propose-in-sync`, and whenever it changes. */
  | { readonly kind: 'in-sync'; readonly inSync: InSync }
  /** The application no longer needs the records below `index`, given its retention, snapshots and readers. */
  | { readonly kind: 'release'; readonly index: number }
  /** The log now begins at `start`, which is at most the low-water mark. */
  | { readonly kind: 'dropped'; readonly start: number }
  | { readonly kind: 'tick' };

export type AppendRefusal = 'not-leader' | 'full' | 'too-few-copies';

export type LogEffect =
  /**
   * Write to disk, in ticket order. First apply `truncateTo` (remove the records from that index on) or `restartAt`
   * (remove all records and continue at that index). Then write the records, and then `generation` and `synced`. Report
   * `persisted` once this write and all earlier ones are durable.
   *
   * `records` refers to the payloads of the `append` or message that was this step's input.
   */
  | {
      readonly kind: 'persist';
      readonly ticket: number;
      readonly generation: number;
      readonly synced: number;
      readonly truncateTo?: number;
      readonly restartAt?: number;
      readonly records?: { readonly first: number; readonly count: number; readonly generation: number };
    }
  /** `after`: the ticket that must be durable before this message is sent, or 0 to send it immediately. */
  | { readonly kind: 'send'; readonly to: string; readonly message: LogMessage; readonly after: number }
  /** The append succeeded. Its records start at `first`. `position` is just after the last one, for session tokens. */
  | { readonly kind: 'acknowledged'; readonly id: number; readonly first: number; readonly position: LogPosition }
  /** The append timed out or a new generation started. Its records may or may not survive. */
  | { readonly kind: 'unknown'; readonly id: number }
  | { readonly kind: 'refused'; readonly id: number; readonly why: AppendRefusal; readonly leader: string | undefined }
  /**
   * The records below `index` are visible to readers. It only increases within a generation. Checkpoint it periodically
   * for restarts, but only once the ticket `after` is durable: until then, the disk may hold different records below
   * it.
   */
  | { readonly kind: 'high-water-mark'; readonly index: number; readonly after: number }
  /** Records below `index` may be dropped. */
  | { readonly kind: 'low-water-mark'; readonly index: number }
  /**
   * A failover has lost records that may have been visible here. This happens only if the mode or `lossAfterMs` allows
   * it.
   */
  | { readonly kind: 'lost'; readonly from: number; readonly to: number }
  /** This follower is too far behind to retain records for. It will restart its log when it returns. */
  | { readonly kind: 'abandoned'; readonly replica: string }
  /**
   * Ask the controller to make `members` the in-sync set, provided that its version is still `version` − 1 and the
   * current generation is `generation`.
   */
  | {
      readonly kind: 'propose-in-sync';
      readonly generation: number;
      readonly version: number;
      readonly members: readonly string[];
    }
  | { readonly kind: 'role'; readonly role: LogRole; readonly generation: number; readonly leader: string | undefined };

/** A replica's role. It is `fenced` when it has promised a generation but does not know its leader. */
export type LogRole = 'fenced' | 'follower' | 'leader';

export interface LogReplicaOptions {
  /** The replica's permanent name. A replica that has lost its disk must rejoin under a new one. */
  readonly self: string;
  readonly mode: ReplicationMode;
  /** Maximum number of records in one response. Default 1000. */
  readonly batchMax?: number;
  /** Maximum number of unacknowledged records. Further appends are refused as `full`. Default 10,000. */
  readonly unacknowledgedMax?: number;
  /** How long an `append` waits before its outcome is `unknown`. Default 10,000. */
  readonly appendTimeoutMs?: number;
  /**
   * How long the leader holds the fetch of an up-to-date follower (long polling). On an idle log, a follower's
   * `freshAsOf` lags by up to twice this. Default 500.
   */
  readonly waitMaxMs?: number;
  /** How long a follower waits before repeating a fetch. Must be above `waitMaxMs`. Default 2000. */
  readonly fetchTimeoutMs?: number;
  /** A follower stops fetching while it has more than this many disk writes in flight. Default 16. */
  readonly writesMax?: number;
  /** The leader proposes removing a replica from the in-sync set after it has lagged for this long. Default 10,000. */
  readonly lagMaxMs?: number;
  /** Maximum number of records retained for a lagging follower before it is abandoned. Default 1,000,000. */
  readonly retainMax?: number;
}

/** The state recovered from disk. Omit it for a new replica. */
export interface LogRecovery {
  readonly generation: number;
  readonly synced: number;
  /** Must include the generation of the last record, even if that record has been dropped. */
  readonly starts: readonly GenerationStart[];
  readonly start: number;
  readonly end: number;
  /** The last checkpointed high-water mark. */
  readonly highWaterMark: number;
}

/** The observable state of a log replica. */
export interface LogStatus {
  readonly role: LogRole;
  readonly generation: number;
  readonly leader: string | undefined;
  readonly start: number;
  readonly end: number;
  readonly highWaterMark: number;
  readonly lowWaterMark: number;
  /**
   * Every record acknowledged before this time, on the local clock, is below the high-water mark. Undefined if unknown.
   */
  readonly freshAsOf: Instant | undefined;
}

/** The names of Quorate's tables as they appear in SQL. `migrations/list.ts` has their definitions. */
import { checkName } from '../../runtime/validation/arguments.ts';
import { ASYNC_COMMIT, DURABLE, LOCK_TIMEOUT, NO_LOCK_TIMEOUT } from './expressions.ts';

export interface Tables {
  readonly lease: string;
  /** The wait queues of leases. */
  readonly waiting: string;
  readonly record: string;
  readonly log: string;
  readonly meter: string;
  readonly quota: string;
  /** Sliding windows that are counted in buckets. */
  readonly window: string;
  /** The expiry times of records. */
  readonly expiry: string;
  readonly outbox: string;
  /** The sequence that orders outbox messages, both when they are sent and when they are delivered. */
  readonly number: string;
  /** The tables of job queues. See `queues/tables.ts`. */
  readonly queue: string;
  readonly queueJob: string;
  readonly queueBatch: string;
  readonly queueHint: string;
  readonly queueList: string;
  readonly queueListener: string;
  /** The functions of job queues. See `queues/batches.ts` and `queues/tables.ts`. */
  readonly queueBatchedJobs: string;
  readonly queueListDeletion: string;
  /** The tables of the transactional key-value store. See `kv/tables.ts`. */
  readonly kv: string;
  readonly kvHistory: string;
  readonly kvClock: string;
  readonly kvPin: string;
  /** The rows of durable actors, and the generation of each of their shards. */
  readonly actor: string;
  readonly actorShard: string;
  /** The tables of event streams. See `streams/tables.ts`. */
  readonly stream: string;
  readonly streamEvent: string;
  readonly streamRecord: string;
  readonly streamPending: string;
  readonly streamPlace: string;
  readonly streamKey: string;
  readonly streamVersion: string;
  readonly streamId: string;
  readonly streamReminder: string;
  /** The functions of event streams. See `streams/functions.ts`. */
  readonly streamAppend: string;
  readonly streamAnnounce: string;
  readonly streamUnnumbered: string;
  readonly streamNumber: string;
  readonly streamLoad: string;
  readonly streamSwap: string;
  readonly streamExchange: string;
  readonly streamRead: string;
  /** See `streams/fingerprint.ts`. */
  readonly canonical: string;
  /** One row for each migration that has been applied. */
  readonly migration: string;
  /** An expression for statements that need not wait for the disk: `ASYNC_COMMIT` or `DURABLE`. */
  readonly asyncCommit: string;
  /** A condition for statements that the caller retries: `LOCK_TIMEOUT` or `NO_LOCK_TIMEOUT`. */
  readonly lockTimeout: string;
}

export const quoteIdentifier = (name: string): string => `"${name.replaceAll('"', '""')}"`;

export const quoteLiteral = (text: string): string => `'${text.replaceAll("'", "''")}'`;

/** Qualifies the name of a table, index or sequence. Without a schema, the connection's `search_path` resolves it. */
export const qualify = (schema: string | undefined, name: string): string =>
  schema === undefined ? name : `${quoteIdentifier(checkName(schema, 'schema'))}.${name}`;

/** @param isAutocommit True if every statement runs in a transaction of its own, so that it may change settings. */
export function tablesIn(schema: string | undefined, isAutocommit: boolean = false): Tables {
  const named = (name: string): string => qualify(schema, `quorate_${name}`);
  return {
    lease: named('lease'),
    waiting: named('waiting'),
    record: named('record'),
    log: named('log'),
    meter: named('meter'),
    quota: named('quota'),
    window: named('window'),
    expiry: named('expiry'),
    outbox: named('outbox'),
    number: named('outbox_number'),
    queue: named('queue'),
    queueJob: named('queue_job'),
    queueBatch: named('queue_batch'),
    queueHint: named('queue_hint'),
    queueList: named('queue_list'),
    queueListener: named('queue_listener'),
    queueBatchedJobs: named('queue_batched_jobs'),
    queueListDeletion: named('queue_delete_lists'),
    kv: named('kv'),
    kvHistory: named('kv_history'),
    kvClock: named('kv_clock'),
    kvPin: named('kv_pin'),
    actor: named('actor'),
    actorShard: named('actor_shard'),
    stream: named('stream'),
    streamEvent: named('stream_event'),
    streamRecord: named('stream_record'),
    streamPending: named('stream_pending'),
    streamPlace: named('stream_place'),
    streamKey: named('stream_key'),
    streamVersion: named('stream_version'),
    streamId: named('stream_id'),
    streamReminder: named('stream_reminder'),
    streamAppend: named('stream_insert'),
    streamAnnounce: named('stream_announce'),
    streamUnnumbered: named('stream_unnumbered'),
    streamNumber: named('stream_sequence'),
    streamLoad: named('stream_state'),
    streamSwap: named('stream_write'),
    streamExchange: named('stream_advance'),
    streamRead: named('stream_read'),
    canonical: named('canonical'),
    migration: named('migration'),
    asyncCommit: isAutocommit ? ASYNC_COMMIT : DURABLE,
    lockTimeout: isAutocommit ? LOCK_TIMEOUT : NO_LOCK_TIMEOUT,
  };
}

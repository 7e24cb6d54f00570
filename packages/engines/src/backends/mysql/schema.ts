/** The names of Quorate's tables as they appear in SQL. `migrations/list.ts` has their definitions. */
import { checkName } from '../../runtime/validation/arguments.ts';

export interface Tables {
  readonly lease: string;
  /** The latest token of each lease. Guarded transactions lock these rows. */
  readonly fence: string;
  readonly record: string;
  /** The expiry times of records. */
  readonly expiry: string;
  readonly log: string;
  readonly meter: string;
  readonly quota: string;
  /** Sliding windows that are counted in buckets. */
  readonly window: string;
  /** A fixed set of rows, which `once()` locks to claim a key. */
  readonly claim: string;
  readonly outbox: string;
  /** The last position that each outbox has assigned. */
  readonly number: string;
  /** Whether each queue is paused, and the epoch of its key slots. */
  readonly queue: string;
  readonly queueJob: string;
  /** The journals and inboxes of jobs. */
  readonly queueList: string;
  /** The rows of durable actors, and the generation of each of their shards. */
  readonly actor: string;
  /** The counters, events and records of event streams. */
  readonly stream: string;
  readonly streamEvent: string;
  readonly streamRecord: string;
  /** The versions of their keys, and the ids of their unique events. */
  readonly streamMark: string;
  readonly streamReminder: string;
  /** One row for each migration that has been applied. */
  readonly migration: string;
}

/** The number of rows in the claim table. Keys share them, so that a claim never inserts a row, which could block. */
export const CLAIMS = 10_000;

export const quoteIdentifier = (name: string): string => `\`${name.replaceAll('`', '``')}\``;

/** Without a database, the names refer to the connection's current one. */
export function tablesIn(database: string | undefined): Tables {
  const prefix = database === undefined ? '' : `${quoteIdentifier(checkName(database, 'database'))}.`;
  const named = (name: string): string => `${prefix}quorate_${name}`;
  return {
    lease: named('lease'),
    fence: named('fence'),
    record: named('record'),
    expiry: named('expiry'),
    log: named('log'),
    meter: named('meter'),
    quota: named('quota'),
    window: named('window'),
    claim: named('claim'),
    outbox: named('outbox'),
    number: named('outbox_number'),
    queue: named('queue'),
    queueJob: named('queue_job'),
    queueList: named('queue_list'),
    actor: named('actor'),
    stream: named('stream'),
    streamEvent: named('stream_event'),
    streamRecord: named('stream_record'),
    streamMark: named('stream_mark'),
    streamReminder: named('stream_reminder'),
    migration: named('migration'),
  };
}

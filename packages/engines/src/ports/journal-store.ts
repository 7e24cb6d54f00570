/** The storage of workflows: three lists that belong to a queue's job. See docs/internals/workflows.md. */
import type { JobCondition } from './job-condition.ts';
import type { JobIndex } from './job-index.ts';

/** One record for the journal of a job. */
export interface JournalWrite {
  /** The id of the job. */
  readonly id: string;
  /** The claim under which it is running. */
  readonly claimId: string;
  /** The number of records that the journal has before this one. */
  readonly position: number;
  /** JSON text of up to 800 KiB. */
  readonly record: string;
  /**
   * The last record that the writer has read from the inbox, exactly as `load` returned it. After a failover, another
   * may be in its place. A store that never loses an acknowledged write need not check it.
   */
  readonly lastRead?: { readonly position: number; readonly record: string } | undefined;
  /** How many records of the inbox the writer has read. It is a hint: a store may be quicker if there are no more. */
  readonly inboxSeen?: number | undefined;
  /** Whether the inbox refuses signals from now on. Never set for `appendWithin`. */
  readonly closesInbox?: boolean | undefined;
}

/** The signals in an {@link InboxWrite}. The store keeps their totals for each job. */
export interface InboxSignals {
  /** Their number. */
  readonly count: number;
  /** Their size. */
  readonly sizeBytes: number;
  /** The limit of the total number. */
  readonly countMax: number;
  /** The limit of the total size. */
  readonly sizeMaxBytes: number;
  /** Stores them even if the inbox is closed or the job has finished. */
  readonly isLate: boolean;
}

/**
 * What has become of an {@link InboxWrite}.
 *
 * - `stored`: the record is in the inbox.
 * - `stuck`: likewise, and the job is a dead letter.
 * - `ended`: the job does not exist, is completed or cancelled, has closed its inbox to signals, or does not meet the
 *   condition of the call.
 * - `full`: the signals would exceed a limit.
 * - `locked`: another transaction has locked the job. Repeat the write, although it may have been stored.
 * - `behind`: the write's `behind` has refused it.
 */
export type InboxResult = 'stored' | 'stuck' | 'ended' | 'full' | 'locked' | 'behind';

/** One record for the inbox of a job. */
export interface InboxWrite {
  /** The id of the job. */
  readonly id: string;
  /** JSON text of up to 800 KiB. It differs from that of every concurrent write, so a store can recognise it. */
  readonly record: string;
  /** Whether it also ends the delay of a job that has never been claimed. */
  readonly isUrgent: boolean;
  /** Set if the record consists of signals. */
  readonly signals?: InboxSignals | undefined;
  /** A store with an intake refuses the write if this queue has an unfinished job whose key is `id`. */
  readonly behind?: string | undefined;
}

/** One record for the output of a job. */
export interface OutputWrite extends Pick<JournalWrite, 'id' | 'claimId' | 'record'> {
  /** The number of records that the output has had before this one, including those that were dropped. */
  readonly position: number;
  /** The records before this position are dropped. It is at most `position`. */
  readonly dropBefore?: number | undefined;
}

/** Makes a released job begin again. Its output, its progress and its terms stay. */
export interface JobRestart {
  /** The new payload, as JSON text. */
  readonly data: string;
  /** The records of the journal before this position are dropped. At least one record must remain. */
  readonly journalFrom: number;
  /** The records of the inbox before this position are dropped. The inbox accepts signals again. */
  readonly inboxFrom: number;
  /** These are subtracted from the totals of the inbox's signals, down to 0. */
  readonly signals: Pick<InboxSignals, 'count' | 'sizeBytes'>;
}

/** Asks {@link JournalStore.reopen} to continue a job. */
export interface JobReopening {
  /** The id of the job. */
  readonly id: string;
  /** Its payload, exactly as `get` returned it. */
  readonly before: string;
  /** The new payload, as JSON text. */
  readonly data: string;
  /** Replaces the job's version. For `reopen`, 0 removes it. */
  readonly version?: number | undefined;
}

/** Asks {@link JournalStore.cancelEach} to end a job. */
export interface UnclaimedEnd {
  /** The id of the job. */
  readonly id: string;
  /** The result that it stores, as JSON text. */
  readonly result: string;
}

/** Asks for the records of one list, from a position to the end. */
export interface JournalRead {
  /** The id of the job. The lists of a job that does not exist are empty. */
  readonly id: string;
  /** Which of the job's lists to read. */
  readonly list: 'journal' | 'inbox' | 'output';
  /**
   * The first position, counted from 0. Dropping records does not change the positions of the others. A read of the
   * output skips dropped records, and -1 asks for its last record. Of the other lists, dropped positions must not be
   * read: the result may be any of the records that follow.
   */
  readonly from: number;
  /** The read is complete after this many records. A store that never loses a write may ignore it. */
  readonly limit?: number | undefined;
  /** Asks whether this queue has an unfinished job whose ordered key is `id`. See `withoutKeyJobs`. */
  readonly keyQueue?: string | undefined;
}

/** The result of {@link JournalStore.load}. */
export interface JournalPage {
  /** The records for each read, as JSON text with the same value as the text that was written. */
  readonly records: readonly (readonly string[])[];
  /** How many of the first reads have reached the end of their list. If that is not all, the page has a record. */
  readonly complete: number;
  /**
   * True for each read whose `keyQueue` had no such job in the snapshot that the records come from. A store with
   * `jobsOfKey` saves its callers two requests by setting it.
   */
  readonly withoutKeyJobs?: readonly boolean[] | undefined;
}

/** How a list ends. */
export interface ListEnd {
  /** The number of records that it has had, including those that were dropped. */
  readonly length: number;
  /** The last of them, as `load` would return it. It may be left out, for example if it is large. */
  readonly last?: string | undefined;
}

/** The lists of a job at the moment when it was claimed. Usually its worker then needs no `load`. */
export interface ClaimedLists {
  /** The end of the journal. */
  readonly journal: ListEnd;
  /** The end of the inbox. */
  readonly inbox: ListEnd;
  /** As in a {@link JournalPage}, for the `keyQueue` of the claim. */
  readonly isWithoutKeyJobs: boolean;
}

/**
 * The methods of a `QueueStore` that workflows need. Each job has a journal and an output, which only the holder of its
 * claim can extend, and an inbox, which anyone can. They are deleted with the job. A job occurs once at most in a
 * write.
 *
 * The store must also honour the `terms` of a new job, and `follows`, `inboxSeen`, `record`, `restart`,
 * `isAbandoned` and `hasFailed` in a `QueueOutcome`.
 */
export interface JournalStore<Tx = never> extends JobIndex {
  /**
   * Stores each record if its job is running under that claim and has not been cancelled, the journal has the record
   * before it, and the inbox has `lastRead`, all checked atomically. A position that is taken stays as it is, so the
   * call can be repeated. The job's crashes start from 0 again.
   *
   * Returns for each write the length of the job's inbox, or undefined if the write was refused.
   *
   * @param ttlMs The lifetime of the claims. A store whose `extend` skips busy jobs must renew them here.
   */
  append(queue: string, writes: readonly JournalWrite[], ttlMs: number): Promise<readonly (number | undefined)[]>;
  /**
   * Stores a record if `tx` commits. Returns false if `append` would refuse it, or if its position is taken. The claim
   * cannot pass to another worker, and an `append` waits, until `tx` has ended. For backends with transactions.
   *
   * @param idleMaxMs The store should have the server end `tx` if it is idle for longer.
   */
  appendWithin?(tx: Tx, queue: string, write: JournalWrite, idleMaxMs: number): Promise<boolean>;
  /**
   * Appends each record to the inbox of its job, and atomically ends the job's delay if it has been claimed before.
   * It does not wait for a locked job, which would delay the other writes.
   */
  post(queue: string, writes: readonly InboxWrite[], condition?: JobCondition): Promise<readonly InboxResult[]>;
  /**
   * Stores each record if its job is running under that claim, and the output has had the record before it. A position
   * that is taken stays as it is, so the call can be repeated. Returns for each write whether it was accepted.
   *
   * @param ttlMs As for `append`.
   */
  appendOutput(queue: string, writes: readonly OutputWrite[], ttlMs: number): Promise<readonly boolean[]>;
  /** Like `endings`, but yields when the output of a job may have grown. */
  outputs?(queue: string, signal: AbortSignal): AsyncIterable<void>;
  /** Makes `outputs` yield in every process, because a run has stored a reply. Without it, replies are polled for. */
  announceReply?(queue: string): Promise<void>;
  /**
   * Makes a completed, cancelled or dead job wait again as `redrive` does, unless its payload has changed. It loses its
   * result and its error, keeps its lists, and its inbox accepts signals again. Returns whether it was changed.
   */
  reopen(queue: string, reopening: JobReopening, condition?: JobCondition): Promise<boolean>;
  /** Like `reopen`, for distinct jobs with payloads of up to 48 kB, in one request. Returns how many were changed. */
  reopenEach?(queue: string, reopenings: readonly JobReopening[], condition?: JobCondition): Promise<number>;
  /** Like `cancel` with `unclaimed`, for distinct jobs that each store a result of their own, of up to 48 kB. */
  cancelEach?(queue: string, ends: readonly UnclaimedEnd[]): Promise<number>;
  /** Reads lists in order, until the page has a few megabytes. */
  load(queue: string, reads: readonly JournalRead[]): Promise<JournalPage>;
  /** Returns the ids of the first unfinished jobs of an ordered key, in order. For backends with transactions. */
  jobsOfKey?(queue: string, key: string, limit: number): Promise<readonly string[]>;
  /** Returns the payload of a job that `tx` has just added, or found to exist. For backends with transactions. */
  payloadWithin?(tx: Tx, queue: string, id: string): Promise<string | undefined>;
}

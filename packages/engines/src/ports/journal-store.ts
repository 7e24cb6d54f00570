/** The storage of workflows: two lists that belong to a queue's job. See docs/decisions/0040-workflows.md. */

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
}

/** One record for the inbox of a job. */
export interface InboxWrite {
  /** The id of the job. */
  readonly id: string;
  /** JSON text of up to 800 KiB. */
  readonly record: string;
  /** Whether it also ends the delay of a job that has never been claimed. */
  readonly isUrgent: boolean;
}

/** Asks for the records of one list, from a position to the end. */
export interface JournalRead {
  /** The id of the job. Both lists of a job that does not exist are empty. */
  readonly id: string;
  /** Which of the job's lists to read. */
  readonly list: 'journal' | 'inbox';
  /** The first position, counted from 0. */
  readonly from: number;
}

/** The result of {@link JournalStore.load}. */
export interface JournalPage {
  /** The records for each read, as JSON text with the same value as the text that was written. */
  readonly records: readonly (readonly string[])[];
  /** How many of the first reads have reached the end of their list. If that is not all, the page has a record. */
  readonly complete: number;
}

/**
 * The methods of a `QueueStore` that workflows need. Each job has a journal, which only the holder of its claim can
 * extend, and an inbox, which anyone can. Both are deleted with the job. A job occurs once at most in a write. Such
 * a job reports no progress, so a store may use that field.
 *
 * A store with these methods must also honour `inboxSeen` and `isAbandoned` in a `QueueOutcome`.
 */
export interface JournalStore<Tx = never> {
  /**
   * Stores each record if its job is running under that claim and has not been cancelled, checked atomically. A
   * position that is taken stays as it is, so the call can be repeated. The job's crashes start from 0 again.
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
   * Returns false for a job that does not exist, or is completed or cancelled.
   */
  post(queue: string, writes: readonly InboxWrite[]): Promise<readonly boolean[]>;
  /** Reads lists in order, until the page has a few megabytes. */
  load(queue: string, reads: readonly JournalRead[]): Promise<JournalPage>;
}

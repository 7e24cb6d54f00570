/** The storage interface that {@link QueueModel} runs on. It only stores and indexes jobs, and has no queue logic. */
import type { JournalRead } from '../../ports/journal-store.ts';
import type { KeyRange } from '../support/queues/job-index.ts';
import { hasEnded } from '../support/queues/queue-stages.ts';
import { claimOrder, isIdle, type Job, lineOrder, timeKey } from './job.ts';

export type JobList = JournalRead['list'];

export type JobIndex = 'stage' | 'turn' | 'dedupe';
export const JOB_INDEXES: readonly JobIndex[] = ['stage', 'turn', 'dedupe'];

/** The jobs whose key in an index is at least `from`, and less than `to`. Keys are ASCII, and compare bytewise. */
export interface JobRange {
  readonly index: JobIndex;
  readonly from: string;
  readonly to: string;
}

/**
 * The jobs of one queue. In SQL this is one table with the columns `id`, `record`, `data` and `result`, and an indexed
 * column for each of {@link indexKeys}. Reads see earlier writes.
 */
export interface JobTable {
  isPaused: boolean;
  /**
   * Returns a new number for a job's `seq` or `place`. It is a positive integer, greater than those of all existing
   * jobs.
   */
  nextPosition(): number;
  get(id: string): Job | undefined;
  /** Inserts or replaces a job's record. The payload and the result change only if `values` has them. */
  put(job: Job, values?: JobValues): void;
  /** Reads the payload or the result of a job. */
  value(id: string, name: keyof JobValues): string | undefined;
  /** Adds the next record to a list of a job. */
  putRecord(id: string, list: JobList, position: number, record: string): void;
  /** Deletes the records of a job's list whose positions are below `before`. */
  dropRecords(id: string, list: JobList, before: number): void;
  /** Reads a record that exists. */
  record(id: string, list: JobList, position: number): string;
  /** Deletes a job with everything that belongs to it. */
  delete(id: string): void;
  /**
   * Returns up to `limit` jobs of a range, in index order. With `isReversed`, it scans backwards from the end of the
   * range. `limit` must be finite.
   */
  scan(range: JobRange, limit: number, isReversed?: boolean): Job[];
  /** Counts the jobs of a range, and may stop at `limit`. */
  count(range: JobRange, limit: number): number;
  /** `scanTerms` and `countTerms` are like `scan` and `count`, for the index of search terms (see `termKeys`). */
  scanTerms(range: KeyRange, limit: number): string[];
  countTerms(range: KeyRange, limit: number): number;
}

export interface JobValues {
  readonly data?: string | undefined;
  /** Null deletes the stored result. Undefined leaves it unchanged. */
  readonly result?: string | null | undefined;
}

export const keyStatePrefix = (state: 'line' | 'slot', key: string): string => `${state}/${encodeURIComponent(key)}/`;
/** Encodes a job's key as hexadecimal digits, an encoding that SQLite's migration can also produce in SQL. */
const keyDigits = (key: string): string => new TextEncoder().encode(key).toHex();
export const idlePrefix = (key: string): string => `idle/${keyDigits(key)}/`;
/**
 * The prefix under which the `dedupe` index lists the dead letters of a key. Dead letters have no dedupe key, so that
 * index is free for this use. No {@link dedupePrefix} starts with `#`.
 */
export const deadPrefix = (key: string): string => `#${keyDigits(key)}/`;
export const dedupePrefix = (key: string): string => `${encodeURIComponent(key)}/`;

/** Returns the sort key that orders a job among the jobs in the same stage. */
export function stageOrder(job: Job): string {
  const { stage, place, seq, due } = job;
  if (stage === 'ready' || stage === 'suspect') return claimOrder(job);
  return stage === 'blocked' ? seq : timeKey(due) + (hasEnded(stage) ? place : seq);
}

/**
 * Returns a job's sort key in each index, or undefined for an index that does not list the job. Within an index, each
 * job of a queue has a different sort key.
 */
export function indexKeys(job: Job): Record<JobIndex, string | undefined> {
  const { stage, turn, key, dedupe } = job;
  return {
    stage: `${stage}/${stageOrder(job)}`,
    turn: isIdle(job) ? idlePrefix(key!) + job.seq : turn && keyStatePrefix(turn, key!) + lineOrder(job),
    dedupe:
      stage === 'dead' && key !== undefined
        ? deadPrefix(key) + job.seq
        : dedupe === undefined
          ? undefined
          : dedupePrefix(dedupe),
  };
}

/**
 * Returns the range of index keys that consist of `prefix` and a suffix in `[from, to)`. The defaults cover all
 * suffixes, because `~` sorts after them.
 */
export const rangeOf = (index: JobIndex, prefix: string, from: string = '', to: string = '~'): JobRange => ({
  index,
  from: prefix + from,
  to: prefix + to,
});

/** The index by which the runs of a workflow are found. See docs/internals/workflows.md#finding-runs. */

/**
 * Where an indexed job is in its life. An `open` job is waiting, delayed or running. The last three phases divide the
 * state `cancelled`: `failed` follows a completion with `hasFailed`, `cancelled` any other end with a result, and
 * `terminated` an end without one.
 */
export type JobPhase = 'open' | 'dead' | 'completed' | 'failed' | 'cancelled' | 'terminated';

/** What the index has of a job. */
export interface JobIndexEntry {
  /** Up to 20 distinct terms of up to 250 printable ASCII characters, without `/`, `~`, `#` or a space. */
  readonly terms: readonly string[];
  /** Its current phase. */
  readonly phase: JobPhase;
  /**
   * Hexadecimal digits that order jobs as they were added. The first 14 are the job's `addedAtMs`, and the last 24 its
   * id.
   */
  readonly position: string;
}

/** The jobs in a phase or with a term, in the order of their positions. */
export type JobIndexRange = ({ readonly phase: JobPhase } | { readonly term: string }) & {
  /** The range has only greater positions. Both bounds are positions, or their first 14 digits. */
  readonly after?: string | undefined;
  /** The range has only smaller positions. */
  readonly before?: string | undefined;
  /** Whether the latest job comes first. */
  readonly isReversed: boolean;
};

/** A range, or in any order the jobs with a term that starts with `prefix`. */
export type JobIndexSearch = JobIndexRange | { readonly prefix: string };

/** A job that was added without terms. */
export interface UnindexedJob extends Omit<JobIndexEntry, 'position'> {
  /** The id of the job. */
  readonly id: string;
}

/** Finds the jobs that have `terms`. Their entries change atomically with them. Other jobs cost the index nothing. */
export interface JobIndex {
  /** Returns the positions of the first jobs. Its cost must not depend on the jobs that it does not return. */
  search(queue: string, search: JobIndexSearch, limit: number): Promise<readonly string[]>;
  /** Counts the jobs in a phase, stopping at `limit`. */
  countPhase(queue: string, phase: JobPhase, limit: number): Promise<number>;
  /**
   * Indexes those of the jobs that have no terms yet. It skips a job that has been cancelled since `phase` was read.
   */
  addToIndex(queue: string, jobs: readonly UnindexedJob[]): Promise<void>;
}

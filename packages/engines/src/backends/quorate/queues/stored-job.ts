/** Jobs as they are read from the cluster. */
import type { Job } from '../../queue-model/job.ts';
import type { Moment } from '../../queue-model/transitions.ts';

/** Jobs that share a record. See `bundles.ts`. */
export interface Bundle {
  readonly jobs: readonly Job[];
  /** Set if the bundle was read from an index entry with a copy of them. */
  readonly payloads?: readonly string[] | undefined;
}

/** A record, and the revision at which it was written. */
export interface StoredJob {
  readonly job: Job;
  readonly revision: number;
  /** Set if the record and the revision are those of a bundle. */
  readonly bundle?: Bundle | undefined;
}

export interface LoadedJob extends StoredJob {
  /** The moment at which to change it. */
  readonly at: Moment;
}

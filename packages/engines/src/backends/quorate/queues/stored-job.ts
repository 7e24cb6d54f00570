/** Jobs as they are read from the cluster. */
import type { Job } from '../../queue-model/job.ts';
import type { Moment } from '../../queue-model/transitions.ts';

/** Jobs that share a record. See `bundles.ts`. */
export interface Bundle {
  readonly jobs: readonly Job[];
  /** The payloads of the jobs. Set if the bundle's index entry has copies of them. */
  readonly payloads?: readonly string[] | undefined;
}

/** The record of a job, and the revision at which it was written. */
export interface StoredJob {
  readonly job: Job;
  readonly revision: number;
  /** Set if the job is stored in a bundle. `revision` is then the revision of the bundle's record. */
  readonly bundle?: Bundle | undefined;
}

export interface LoadedJob extends StoredJob {
  /** The current time and a new sort position, to pass to a transition that changes the job. */
  readonly at: Moment;
}

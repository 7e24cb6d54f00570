/** Refuses a job whose chosen id is already in use with other content. `runtime/identity.ts` has the rule. */
import type { AddedIds, NewQueueJob } from '../../ports/queue-store.ts';
import { UsedIdsError } from '../../ports/used-ids.ts';
import { asUnknown, EngineError } from '../../runtime/errors/engine-error.ts';
import { asRepeats, storedFingerprint, type WhenUsedOptions, withRepeat } from '../../runtime/identity.ts';
import type { Values } from '../../runtime/values/values.ts';

export interface RequestedJob extends NewQueueJob, WhenUsedOptions {}

/**
 * Adds `whenUsed` and a fingerprint of the key and payload to a job whose id the application has chosen. Other jobs are
 * returned unchanged.
 */
export const withContent = (
  values: Values,
  job: NewQueueJob,
  payload: unknown,
  { whenUsed }: WhenUsedOptions,
): RequestedJob => (job.isNamed ? { ...job, fingerprint: storedFingerprint(values, job.key, payload), whenUsed } : job);

/** Compares new jobs of one queue with the jobs that already have their chosen ids. */
export class UsedJobIds {
  readonly #values: Values;
  readonly #subjectOf: (job: RequestedJob) => string;

  constructor(values: Values, queue: string) {
    this.#values = values;
    this.#subjectOf = ({ options }) => `job ${JSON.parse(options!).id} of queue ${queue} was added`;
  }

  /** Merges two jobs of one request that have the same chosen id. Throws `mismatch` if their contents conflict. */
  merge(first: RequestedJob, repeat: RequestedJob): RequestedJob {
    return withRepeat(this.#values, first, repeat, this.#subjectOf);
  }

  /**
   * Stores `jobs` through the callback `add`, and rejects with `mismatch` if a chosen id is in use with other content.
   *
   * The store compares fingerprints only as text, and throws `UsedIdsError` if they differ. A refused job may still be
   * a repeat: its content may be equal after decoding, or its `whenUsed` may be `ignore`. The jobs are then sent again
   * with the stored fingerprints, which the store accepts.
   */
  add(jobs: readonly RequestedJob[], add: (jobs: readonly NewQueueJob[]) => Promise<AddedIds>): Promise<AddedIds> {
    if (jobs.every(({ fingerprint }) => fingerprint === undefined)) return add(jobs);
    return add(jobs).catch(async (refusal: unknown) => {
      if (!(refusal instanceof UsedIdsError)) throw refusal;
      try {
        return await this.add(this.#asRepeats(jobs, refusal), add);
      } catch (error) {
        throw refusal.outcome === 'unknown' && error instanceof EngineError ? asUnknown(error) : error;
      }
    });
  }

  /** Like `add`, in a synchronous transaction. */
  addSynchronously(jobs: readonly RequestedJob[], add: (jobs: readonly NewQueueJob[]) => AddedIds): AddedIds {
    try {
      return add(jobs);
    } catch (refusal) {
      if (!(refusal instanceof UsedIdsError)) throw refusal;
      return this.addSynchronously(this.#asRepeats(jobs, refusal), add);
    }
  }

  #asRepeats(jobs: readonly RequestedJob[], { used }: UsedIdsError): RequestedJob[] {
    return asRepeats(this.#values, jobs, used, this.#subjectOf);
  }
}

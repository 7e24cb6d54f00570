/** The queue into which a backend's own functions, such as `quorate_add_job()`, put the jobs for another queue. */
import { EngineError } from '../runtime/errors/engine-error.ts';
import type { NewQueueJob } from './queue-store.ts';

/** The name of the receiving queue follows it. */
export const INTAKE_PREFIX = 'quorate/intake/';

/** If the caller has chosen an id, that of the job in the intake begins with this many digits of its stored form. */
export const INTAKE_ID_PREFIX_LENGTH = 12;

/** The payload of a job in an intake, as plain JSON. The job's key is that of the job to add. */
export interface IntakeRequest {
  readonly id: string;
  readonly payload: unknown;
  readonly runAtMs: number | null;
  readonly whenUsed?: 'refuse' | 'ignore';
}

/** A job for a store that has an intake. It must not overtake the committed work that it names. */
export interface OrderedQueueJob extends NewQueueJob {
  /** If `queue` has an unfinished job with this key or id prefix, `add` stores nothing and rejects. */
  readonly behind?: {
    readonly queue: string;
    readonly key?: string | undefined;
    readonly idPrefix?: string | undefined;
  };
}

/** That rejection. It leaves the caller's transaction usable. */
export class IntakeAheadError extends EngineError {
  /** The jobs of the request that would have overtaken others. */
  readonly ids: ReadonlySet<string>;

  constructor(ids: Iterable<string>) {
    super('refused', 'work from SQL must be added first', { outcome: 'not-applied' });
    this.ids = new Set(ids);
  }
}

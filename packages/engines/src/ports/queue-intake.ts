/** The queue into which a backend's own functions, such as `quorate_add_job()`, put the jobs for another queue. */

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

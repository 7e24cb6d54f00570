/** The queue into which a backend's own functions, such as `quorate_add_job()`, put the jobs for another queue. */

/** The name of the receiving queue follows it. */
export const INTAKE_PREFIX = 'quorate/intake/';

/** The payload of a job in an intake, as plain JSON. The job's key is that of the job to add. */
export interface IntakeRequest {
  readonly id: string;
  readonly payload: unknown;
  readonly runAtMs: number | null;
  readonly whenUsed?: 'refuse' | 'ignore';
}

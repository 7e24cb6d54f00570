import type { Job } from '../../index.ts';
import { invalid } from '../../internal.ts';

/** The jobs that `@Cron()` and `@Interval()` have declared in this process. Inject it to run or pause one. */
export class CronRegistry {
  /** @internal */
  readonly jobs: Map<string, Job<unknown>> = new Map();

  /** Throws if there is no job with this name. */
  getCronJob(name: string): Job<unknown> {
    const job = this.jobs.get(name);
    if (job !== undefined) return job;
    throw invalid(
      `there is no cron job ${name} in this process; it has: ${[...this.jobs.keys()].join(', ') || 'none'}`,
    );
  }
}

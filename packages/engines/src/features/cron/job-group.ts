import type { LeaseStore } from '../../ports/backend.ts';
import { batchedRecords, type Records } from '../../runtime/async/batched-records.ts';
import { PendingSet } from '../../runtime/async/pending-set.ts';
import type { Context } from '../../runtime/context.ts';
import { ConcurrencyLimiter } from '../../runtime/limiter/concurrency-limiter.ts';
import { afterMicrotasks } from '../../runtime/process/microtasks.ts';
import { batchedAcquirer } from '../lock/batched-acquirer.ts';

/** The state that the jobs of one coordinator share. */
export class JobGroup {
  /** Limits the schedulers' requests, because many jobs may be due at the same time. */
  readonly requests: ConcurrencyLimiter;
  /**
   * Jobs that are due together get the server's time from one response, and so reach each further request in the same
   * tick. These two merge such requests. A batch never waits for an earlier one, which may hang.
   */
  readonly acquirer: Pick<LeaseStore, 'acquire'> | undefined;
  readonly records: Records | undefined;
  /** The claimed attempts whose result has not been recorded yet. Recording may outlast the lease. */
  readonly attempts: PendingSet<object> = new PendingSet();
  /** The number of handlers that are running. */
  handlersRunning = 0;
  readonly #context: Context<unknown>;
  readonly #slots = new Map<number, ConcurrencyLimiter>();

  constructor(context: Context<unknown>) {
    this.#context = context;
    this.requests = context.limiters.background('job');
    this.acquirer = batchedAcquirer(context.backend.leases);
    this.records = batchedRecords(context.backend.records, { defer: afterMicrotasks });
    context.shutdown.join({ running: { jobsMs: this.attempts }, stopping: this.attempts });
  }

  /** One limiter per `concurrentMax`. With a common one, jobs with a larger maximum could starve the others. */
  slotsFor(concurrentMax: number): ConcurrencyLimiter {
    return this.#slots.getOrInsertComputed(
      concurrentMax,
      () => new ConcurrencyLimiter(this.#context.env, { limit: concurrentMax }),
    );
  }
}

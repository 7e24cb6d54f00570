/** Adds the jobs of new runs with their deadline timers, and compares a repeated start with the stored run. */

import type { JournalStore } from '../../../ports/journal-store.ts';
import type { NewQueueJob } from '../../../ports/queue-store.ts';
import type { Context } from '../../../runtime/context.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { remedyFor } from '../../../runtime/identity.ts';
import { syncStoresOf } from '../../../runtime/sync-stores.ts';
import type { Queue } from '../../queue/queue.ts';
import { countWaiting } from '../../queue/worker/job-stats.ts';
import { Meter } from '../../stats/meter.ts';
import type { DeadlineTimers } from './deadline-jobs.ts';
import { startFingerprintOf } from './format/generations.ts';
import { fieldsIn, runDataOf } from './format/run.ts';

/** The result of an attempt to start a run. */
export interface Start {
  readonly isNew: boolean;
  /**
   * Set if this request to the store has added the run. In contrast, `isNew` is also true if the request was a retry,
   * and an earlier try had added the run.
   */
  readonly isAdded?: true;
  /** Set if a run with this id already exists, and has a different input. */
  readonly mismatch?: EngineError;
}

const ADDED: Start = { isNew: true, isAdded: true };

/** The part of a run store that `RunStarts` needs. */
interface Store {
  readonly context: Context<unknown>;
  readonly workflow: string;
  readonly port: JournalStore<unknown>;
  readonly queue: string;
  readonly jobQueue: Queue<unknown, unknown, unknown>;
  readonly timers: DeadlineTimers;
  payload(id: string): Promise<string | undefined>;
  send<T>(attempt: () => Promise<T>, hasWritten: boolean): Promise<T>;
}

export class RunStarts {
  readonly #store: Store;

  constructor(store: Store) {
    this.#store = store;
  }

  /** Adds the runs that do not exist. */
  async add(jobs: readonly NewQueueJob[], tx?: unknown): Promise<Start[]> {
    // Without a transaction, add the deadline timers before the runs, so that a crash leaves no run without its timer.
    if (tx === undefined) await this.#store.timers.add(jobs);
    const added = await this.#store.jobQueue.addJobs(jobs, tx);
    const starts = added.includes(undefined)
      ? await Promise.all(jobs.map((job, at) => (added[at] === undefined ? this.#repeated(job, tx) : ADDED)))
      : jobs.map(() => ADDED);
    const fresh = jobs.filter((_, at) => starts[at]!.isNew);
    if (tx !== undefined) await this.#store.timers.add(fresh, tx);
    this.count(fresh, tx !== undefined);
    return starts;
  }

  /** Returns the result for a job that the store has not added, because its id is taken. */
  async #repeated(job: NewQueueJob, tx: unknown): Promise<Start> {
    if (tx !== undefined)
      return this.#startOf(job, await this.#store.port.payloadWithin!(tx, this.#store.queue, job.id));
    const stored = await this.#store.send(() => this.#store.payload(job.id), true);
    if (stored !== undefined) await this.#store.timers.remove(job, stored);
    return this.#startOf(job, stored);
  }

  /** Like `add`, in a synchronous transaction. */
  addWithin(tx: unknown, job: NewQueueJob): Start {
    this.#store.jobQueue.addJobsWithin(tx, [job]);
    const start = this.#startOf(job, syncStoresOf(this.#store.context, tx).queues.payload(this.#store.queue, job.id));
    if (start.isNew) this.#store.timers.addWithin(tx, job);
    if (start.isNew) this.count([job], true);
    return start;
  }

  /** Counts new runs in the statistics. `add` does so itself, and a worker counts the runs that it hands over to. */
  count(jobs: readonly Pick<NewQueueJob, 'id'>[], isInTransaction: boolean): void {
    const ids = jobs.map(({ id }) => id);
    Meter.of(this.#store.context, `workflow/${this.#store.workflow}`, null, countWaiting)?.addedJobs(
      ids,
      isInTransaction,
    );
  }

  /**
   * Returns the result of starting `job` when a run with its id exists. `stored` is that run's payload. If the inputs
   * differ, the result is a mismatch. If the tokens are equal, an earlier try of this call added the run, so the run
   * counts as new.
   */
  #startOf(job: NewQueueJob, stored: string | undefined): Start {
    if (stored === undefined || stored === job.data) return { isNew: true };
    const { values } = this.#store.context;
    const { id, input, token } = runDataOf(values, job, 'decode');
    const existing = fieldsIn(stored);
    const first = startFingerprintOf(values, existing);
    if (first === undefined || first === startFingerprintOf(values, { input }))
      return { isNew: existing.token === token };
    const message = `run ${id} of workflow ${this.#store.workflow} was started with another input: ${remedyFor('id')}`;
    return { isNew: false, mismatch: new EngineError('mismatch', message) };
  }
}

/** Turns the arguments of `add()` and `addMany()` into valid jobs, and passes them to the producer in order. */
import type { AddedIds, NewQueueJob } from '../../../ports/queue-store.ts';
import type { Context } from '../../../runtime/context.ts';
import type { Caller } from '../../../runtime/handlers/caller.ts';
import { refuseReserved } from '../../../runtime/validation/reserved-names.ts';
import type { QueueJobOptions } from '../../queue-jobs/job-options.ts';
import { addedId, newJob, toBatch, VALUE_MAX_BYTES } from '../../queue-jobs/new-jobs.ts';
import { type QueueSchema, validated, validateSynchronously } from '../../queue-jobs/schema.ts';
import { withContent } from '../../queue-jobs/used-ids.ts';
import type { QueueAddManyOptions, QueueAddOptions, QueueEntry } from '../options.ts';
import { jobsOfEntries } from './entries.ts';
import type { Intake } from './intake.ts';
import { PendingAdds, sequencesOf } from './pending-adds.ts';
import type { Producer } from './producer.ts';

export interface JobAdderOptions<Tx> {
  readonly context: Context<Tx>;
  readonly name: string;
  readonly schema: QueueSchema | undefined;
  readonly producer: Producer<Tx>;
  /** Whether the queue belongs to a Quorate feature. Only then can jobs be added to a queue with a reserved name. */
  readonly isInternal: boolean;
  intake(): Intake | undefined;
}

export class JobAdder<In, Tx> {
  readonly #context: Context<Tx>;
  readonly #name: string;
  readonly #schema: QueueSchema | undefined;
  readonly #producer: Producer<Tx>;
  readonly #isInternal: boolean;
  readonly #intake: () => Intake | undefined;

  constructor({ context, name, schema, producer, isInternal, intake }: JobAdderOptions<Tx>) {
    this.#context = context;
    this.#name = name;
    this.#schema = schema;
    this.#producer = producer;
    this.#isInternal = isInternal;
    this.#intake = intake;
  }

  async add(data: In, options: QueueAddOptions<Tx>): Promise<string> {
    const job = this.#newJob('data', data, options, this.#context.hooks.callerOf(options));
    const { tx } = options;
    const [id] = await this.#admit([job], tx, async () => {
      if (this.#schema !== undefined) await validated(this.#schema, this.#payloadOf(job), 'data');
      return this.#producer.add([job], tx, this.#intake());
    });
    return addedId(job, id);
  }

  async addMany(entries: readonly QueueEntry<In>[], options: QueueAddManyOptions<Tx>): Promise<string[]> {
    const jobs = this.#newJobs(entries);
    const { distinct, positions } = toBatch(jobs, this.#producer.usedIds);
    const { tx } = options;
    const ids = await this.#admit(distinct, tx, async () => {
      if (this.#schema !== undefined)
        for (const [index, job] of jobs.entries())
          await validated(this.#schema, this.#payloadOf(job), `entries[${index}].data`);
      return distinct.length === 0 ? [] : this.#producer.add(distinct, tx, this.#intake());
    });
    return positions.map((position) => addedId(distinct[position]!, ids[position]));
  }

  addWithin(tx: Tx, entries: readonly QueueEntry<In>[]): string[] {
    const jobs = this.#newJobs(entries);
    if (this.#schema !== undefined)
      for (const job of jobs) validateSynchronously(this.#schema, this.#payloadOf(job), 'data');
    return this.addJobsWithin(tx, jobs);
  }

  addJobsWithin(tx: Tx, jobs: readonly NewQueueJob[]): string[] {
    const { distinct, positions } = toBatch(jobs, this.#producer.usedIds);
    const ids = this.#producer.addWithin(tx, distinct);
    return positions.map((position) => addedId(distinct[position]!, ids[position]));
  }

  /**
   * Adds the jobs of another feature, and is never refused as `overloaded`. That feature has either admitted the
   * application's call already, or limits its own concurrency.
   */
  addJobs(jobs: readonly NewQueueJob[], tx?: Tx): Promise<AddedIds> {
    return this.#inTurn(jobs, tx, () => this.#producer.add(jobs, tx));
  }

  #newJobs(entries: readonly QueueEntry<In>[]): NewQueueJob[] {
    return jobsOfEntries(this.#context, entries, (what, entry, caller) =>
      this.#newJob(what, entry.data, entry, caller),
    );
  }

  #newJob(what: string, data: unknown, options: QueueJobOptions, caller: Caller): NewQueueJob {
    if (!this.#isInternal) refuseReserved('queue', this.#name);
    const { env, values } = this.#context;
    const job = newJob(env, values.encode(what, data, VALUE_MAX_BYTES), options, this.#name, caller);
    return withContent(values, job, data, options);
  }

  #payloadOf({ data }: NewQueueJob): unknown {
    return this.#context.values.decode(data);
  }

  /** Like `#inTurn`, but throws if too many calls are pending. */
  #admit<T>(jobs: readonly NewQueueJob[], tx: Tx | undefined, add: () => Promise<T>): Promise<T> {
    const length = jobs.reduce((sum, { data }) => sum + data.length, 0);
    return this.#inTurn(jobs, tx, add, length);
  }

  /**
   * Calls `add` after this `Coordinator`'s earlier calls for jobs with the same ordered key, or for debounced jobs with
   * the same dedupe key. A call in a transaction does not wait, because an earlier call might need that transaction's
   * connection or locks.
   */
  #inTurn<T>(jobs: readonly NewQueueJob[], tx: Tx | undefined, add: () => Promise<T>, length?: number): Promise<T> {
    return this.#context.state(PendingAdds).run(tx === undefined ? sequencesOf(this.#name, jobs) : [], add, length);
  }
}

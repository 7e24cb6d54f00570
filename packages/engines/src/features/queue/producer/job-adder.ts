/** Turns the arguments of `add()` and `addMany()` into valid jobs, and passes them to the producer in order. */
import type { AddedIds, NewQueueJob } from '../../../ports/queue-store.ts';
import type { Context } from '../../../runtime/context.ts';
import type { Caller } from '../../../runtime/handlers/caller.ts';
import { refuseReserved } from '../../../runtime/validation/reserved-names.ts';
import { BatchSize } from '../../../runtime/values/size.ts';
import type { QueueJobOptions } from '../../queue-jobs/job-options.ts';
import { addedId, newJob, toBatch, VALUE_MAX_BYTES } from '../../queue-jobs/new-jobs.ts';
import type { SchemaOutputs } from '../../queue-jobs/schema-output.ts';
import { withContent } from '../../queue-jobs/used-ids.ts';
import type { QueueAddManyOptions, QueueAddOptions, QueueEntry } from '../options.ts';
import { jobsOfEntries } from './entries.ts';
import type { Intake } from './intake.ts';
import { PendingAdds, sequencesOf } from './pending-adds.ts';
import type { Producer } from './producer.ts';

export interface JobAdderOptions<Tx> {
  readonly context: Context<Tx>;
  readonly name: string;
  readonly schema: SchemaOutputs | undefined;
  readonly producer: Producer<Tx>;
  /** Whether the queue belongs to a Quorate feature. Only then can jobs be added to a queue with a reserved name. */
  readonly isInternal: boolean;
  intake(): Intake | undefined;
}

export class JobAdder<In, Tx> {
  readonly #context: Context<Tx>;
  readonly #name: string;
  readonly #schema: SchemaOutputs | undefined;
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

  /** It is not `async`, which would cost each call another promise. */
  add(data: In, options: QueueAddOptions<Tx>): Promise<string> {
    try {
      const job = this.#newJob('data', data, options, this.#context.hooks.callerOf(options));
      const jobs = [job];
      const { tx } = options;
      const add = (): Promise<AddedIds> =>
        this.#schema === undefined ? this.#producer.add(jobs, tx, this.#intake()) : this.#addSettled(job, tx);
      return this.#inOrder(jobs, tx, add, (ids) => addedId(job, ids[0]), job.data.length);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async #addSettled(job: NewQueueJob, tx: Tx | undefined): Promise<AddedIds> {
    const data = await this.#schema!.settle(job.data, 'data');
    return this.#producer.add([{ ...job, data }], tx, this.#intake());
  }

  async addMany(entries: readonly QueueEntry<In>[], options: QueueAddManyOptions<Tx>): Promise<string[]> {
    const jobs = this.#newJobs(entries);
    const { distinct, positions } = toBatch(jobs, this.#producer.usedIds);
    const { tx } = options;
    const add = async (): Promise<AddedIds> => {
      const settled = this.#schema === undefined ? distinct : await this.#settleBatch(this.#schema, jobs);
      return settled.length === 0 ? [] : this.#producer.add(settled, tx, this.#intake());
    };
    const length = distinct.reduce((sum, { data }) => sum + data.length, 0);
    const idsOf = (ids: AddedIds): string[] => positions.map((position) => addedId(distinct[position]!, ids[position]));
    return this.#inOrder(distinct, tx, add, idsOf, length);
  }

  addWithin(tx: Tx, entries: readonly QueueEntry<In>[]): string[] {
    const schema = this.#schema;
    const jobs = this.#newJobs(entries);
    const settled = schema && jobs.map((job) => ({ ...job, data: schema.settleSynchronously(job.data, 'data') }));
    return this.addJobsWithin(tx, settled ?? jobs);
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
    return this.#inOrder(
      jobs,
      tx,
      () => this.#producer.add(jobs, tx),
      (ids) => ids,
    );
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

  /** Validates every job, and returns the distinct ones with the payloads to store. */
  async #settleBatch(schema: SchemaOutputs, jobs: readonly NewQueueJob[]): Promise<NewQueueJob[]> {
    const size = new BatchSize('the payloads of one addMany()');
    const settled: NewQueueJob[] = [];
    for (const [index, job] of jobs.entries()) {
      const data = await schema.settle(job.data, `entries[${index}].data`);
      size.add(data);
      settled.push({ ...job, data });
    }
    return toBatch(settled, this.#producer.usedIds).distinct;
  }

  /**
   * Calls `add` after this `Coordinator`'s earlier calls for jobs with the same ordered key, or for debounced jobs with
   * the same dedupe key. A call in a transaction does not wait, because an earlier call might need that transaction's
   * connection or locks.
   *
   * @param length The number of characters in the payloads. If it is set, throws if too many calls are pending.
   */
  #inOrder<T>(
    jobs: readonly NewQueueJob[],
    tx: Tx | undefined,
    add: () => Promise<AddedIds>,
    resultOf: (ids: AddedIds) => T,
    length?: number,
  ): Promise<T> {
    const sequences = tx === undefined ? sequencesOf(this.#name, jobs) : [];
    return this.#context.state(PendingAdds).run(sequences, add, resultOf, length);
  }
}

import type { AddedIds, FinishedJobState, NewQueueJob, QueueJobState, QueueStore } from '../../ports/queue-store.ts';
import { sendRequest } from '../../runtime/async/pending-request.ts';
import type { Context } from '../../runtime/context.ts';
import { type EngineError, invalid } from '../../runtime/errors/engine-error.ts';
import { REQUEST_TIMEOUT_MS } from '../../runtime/intercept.ts';
import { checkAbove, checkFrom, checkFunction, checkName } from '../../runtime/validation/arguments.ts';
import type { QueueJobCounts } from '../queue-jobs/counts.ts';
import { storedIdsOf } from '../queue-jobs/job-ids.ts';
import { checkPriority, dueOf } from '../queue-jobs/new-jobs.ts';
import { checkSchema, type QueueSchema } from '../queue-jobs/schema.ts';
import { SchemaOutputs } from '../queue-jobs/schema-output.ts';
import { declareShards, queueStoreOf } from '../queue-jobs/store.ts';
import { Schedules } from '../schedule/schedules.ts';
import { checkErrorGroup } from '../stats/error-groups.ts';
import { statsOf } from '../stats/stats.ts';
import type { Stats, StatsOptions } from '../stats/types.ts';
import type { StreamConsumer } from '../stream/consuming/stream-consumer.ts';
import { infoOf, type QueueBatchHandler, type QueueHandler, type QueueJobInfo } from './job.ts';
import { BulkChange, type BulkTarget, FINISHED, QUEUED } from './management/bulk.ts';
import { deleteJob } from './management/delete-job.ts';
import { examplesOfJobs } from './management/failed-jobs.ts';
import { keyHolders, selectionOf } from './management/keyed-jobs.ts';
import { countJobs, listJobs } from './management/listing.ts';
import { deleteRefusedJobs } from './management/refused-jobs.ts';
import { storeKeepMs } from './management/retention.ts';
import {
  batchSettings,
  checkState,
  type QueueAddManyOptions,
  type QueueAddOptions,
  type QueueBatchOptions,
  type QueueBulkOptions,
  type QueueCancelAllOptions,
  type QueueCountOptions,
  type QueueDeleteAllOptions,
  type QueueEntry,
  type QueueJobUpdate,
  type QueueListFilter,
  type QueueListOptions,
  type QueueOptions,
  type QueueRedriveAllOptions,
  type QueueResultOptions,
  type QueueWorkOptions,
  type WorkSettings,
  workSettings,
} from './options.ts';
import { Intake } from './producer/intake.ts';
import { JobAdder } from './producer/job-adder.ts';
import { jobTargetOf, type QueueTriggerAction } from './producer/job-trigger.ts';
import { Producer } from './producer/producer.ts';
import { type StreamReference, startTrigger, type TriggerFunction, type TriggerOptions } from './producer/triggers.ts';
import { Results } from './results.ts';
import type { OutcomeHandler } from './worker/attempt.ts';
import { companionsOf, scheduleTargetOf } from './worker/own-companions.ts';
import { startWorker, type WorkerDefinition } from './worker/start-worker.ts';
import type { QueueWorker } from './worker/worker.ts';
import { listWorkers, type QueueWorkerInfo } from './worker/worker-directory.ts';

/**
 * A distributed job queue. Any process can add jobs, and each job runs on one worker at a time, at least once. `D` is
 * the type of the payloads, and `R` that of the results. `In` is the type that `add()` accepts, which differs from `D`
 * if a schema transforms it. Create it with `shared.queue()`.
 */
export class Queue<D = unknown, R = unknown, Tx = never, Own extends Tx = Tx, In = D> {
  /** The name of the queue. */
  readonly name: string;
  readonly #context: Context<Tx>;
  readonly #store: QueueStore<Tx>;
  /** @internal */
  readonly schemaOutputs: SchemaOutputs | undefined;
  readonly #schema: QueueSchema | undefined;
  readonly #resultSchema: QueueSchema | undefined;
  readonly #timeoutMs: number;
  readonly #hasShards: boolean;
  readonly #producer: Producer<Tx>;
  readonly #adder: JobAdder<In, Tx>;
  /**
   * Whether the queue belongs to a Quorate feature, such as a workflow. The application may only inspect and manage it.
   */
  readonly #isInternal: boolean;
  #schedules: Schedules<In, Tx> | undefined;
  #ownIntake: Intake | undefined;

  /** @internal */
  constructor(context: Context<Tx>, name: string, options: QueueOptions<In, D, R> = {}, isInternal: boolean = false) {
    this.#isInternal = isInternal;
    this.name = checkName(name);
    this.#context = context;
    this.#store = queueStoreOf(context);
    context.backend.declareUse?.('work');
    context.backend.declareUse?.('queues');
    this.#schema = options.schema === undefined ? undefined : checkSchema(options.schema);
    const schema = this.#schema && new SchemaOutputs(context.values, this.#schema);
    this.schemaOutputs = schema;
    this.#resultSchema = options.result === undefined ? undefined : checkSchema(options.result);
    this.#timeoutMs = checkAbove('timeoutMs', options.timeoutMs ?? REQUEST_TIMEOUT_MS, 0);
    this.#producer = new Producer({ context, name, store: this.#store, timeoutMs: this.#timeoutMs });
    const intake = (): Intake | undefined => this.#intake;
    this.#adder = new JobAdder({ context, name, schema, producer: this.#producer, isInternal, intake });
    this.#hasShards = declareShards(context, this.name, options.shards);
  }

  /** The stored schedules that add jobs to this queue. The queue's workers run these schedules. */
  get schedules(): Schedules<In, Tx> {
    const owner = { timeoutMs: this.#timeoutMs, schema: this.#schema, defaultInput: null };
    this.#schedules ??= new Schedules(this.#context, { ...scheduleTargetOf(this.#context, this), ...owner });
    return this.#schedules;
  }

  /**
   * Adds a job and returns its id. `data` is any value of up to 1 MiB. Rejects with `mismatch` if its `id` is in use
   * with another payload or key.
   *
   * @example
   * await emails.add({ to: 'bob@example.com' }, { delayMs: 60_000, key: 'bob' });
   */
  add(data: In, options: QueueAddOptions<Tx> = {}): Promise<string> {
    return this.#adder.add(data, options);
  }

  /**
   * Adds several jobs in order, and returns their ids. Either all are added or none. One call can add up to 10,000
   * jobs, with a total size of up to 16 MiB.
   *
   * @example
   * await emails.addMany(users.map(({ id, email }) => ({ data: { to: email }, key: id })));
   */
  addMany(entries: readonly QueueEntry<In>[], options: QueueAddManyOptions<Tx> = {}): Promise<string[]> {
    return this.#adder.addMany(entries, options);
  }

  /** @internal */
  addWithin(tx: Tx, entries: readonly QueueEntry<In>[]): string[] {
    return this.#adder.addWithin(tx, entries);
  }

  /** @internal */
  addJobsWithin(tx: Tx, jobs: readonly NewQueueJob[]): string[] {
    return this.#adder.addJobsWithin(tx, jobs);
  }

  /**
   * Starts a worker in this process. It runs until `stop()` or `shared.close()`, and survives outages. A job is retried
   * if its handler rejects, unless the error has `retryable: false`.
   *
   * @example
   * emails.work((job) => send(job.data, { signal: job.signal }), { concurrentMax: 20 });
   */
  work(handler: QueueHandler<D, R, Tx, Own>, options: QueueWorkOptions<In, R> = {}): QueueWorker {
    checkFunction('handler', handler);
    return this.#startWorker(
      { kind: 'single', run: handler },
      workSettings(this.#context.env, options as QueueWorkOptions),
      options,
    );
  }

  /**
   * Like `work()`, but passes the handler up to `sizeMax` jobs at once. `job.succeed()` and `job.fail()` end one job
   * immediately. The remaining jobs share the handler's outcome. A batch never has two jobs of an ordered key.
   *
   * @example
   * events.workBatches((jobs, { signal }) => insertAll(jobs.map((job) => job.data), { signal }), { sizeMax: 500 });
   */
  workBatches(handler: QueueBatchHandler<D, R, Tx, Own>, options: QueueBatchOptions<In, R> = {}): QueueWorker {
    checkFunction('handler', handler);
    return this.#startWorker(
      { kind: 'batch', run: handler },
      batchSettings(this.#context.env, options as QueueBatchOptions),
      options,
    );
  }

  /**
   * Starts a trigger in this process: a consumer group that adds the jobs which `decide` returns for each event.
   *
   * @example
   * receipts.on(events, ({ body }) => (body.type === 'order.paid' ? { data: body } : undefined));
   */
  on<E>(
    stream: StreamReference<E>,
    decide: TriggerFunction<E, QueueTriggerAction<In>>,
    options: TriggerOptions = {},
  ): StreamConsumer {
    const read = (ids: readonly string[]) => this.#request(() => this.#store.get(this.name, ids, 0));
    const owner = { name: this.name, addJobs: (jobs: readonly NewQueueJob[]) => this.addJobs(jobs), read };
    return startTrigger(jobTargetOf(this.#context, owner, this.schemaOutputs), stream, decide, options);
  }

  /** @internal */
  workOn(
    handler: OutcomeHandler,
    options: QueueWorkOptions,
    own: Pick<WorkSettings, 'defaults' | 'versions' | 'keyQueue' | 'identify'>,
  ): QueueWorker {
    const settings = { ...workSettings(this.#context.env, options), ...own };
    return this.#startWorker({ kind: 'outcome', run: handler }, settings, options);
  }

  /** @internal */
  addJobs(jobs: readonly NewQueueJob[], tx?: Tx): Promise<AddedIds> {
    return this.#adder.addJobs(jobs, tx);
  }

  #startWorker(
    handler: { readonly kind: WorkerDefinition<Tx>['handler']['kind']; readonly run: unknown },
    settings: WorkSettings,
    options: QueueWorkOptions<In, R>,
  ): QueueWorker {
    const config = {
      context: this.#context,
      name: this.name,
      store: this.#store,
      schema: this.#schema,
      resultSchema: this.#resultSchema,
      handler,
      settings,
      isOwnHandler: this.#isInternal,
    } as WorkerDefinition<Tx>;
    return startWorker(config, options, this.#hasShards, () => companionsOf(this.#context, this, this.#intake));
  }

  /** Returns a job, or undefined if it does not exist or is no longer kept. */
  async get(id: string): Promise<QueueJobInfo<In, R> | undefined> {
    const ids = storedIdsOf(this.name, id);
    const read = async () => (await this.#request(() => this.#store.get(this.name, ids)))[0];
    let job = await read();
    if ((job === undefined || job.state === 'cancelled') && (await this.#adopt(id))) job = await read();
    return job && infoOf(this.#context.values, job);
  }

  /**
   * Waits for a job to complete, and returns a copy of what its handler returned. Rejects with `refused` and the reason
   * `job-failed`, `job-cancelled` or `not-found` if there will be no result. The `cause` of `job-failed` is the
   * handler's last error. If the job has completed but its result could not be stored, the call rejects with an error
   * whose `outcome` is `applied`.
   */
  async result(id: string, options: QueueResultOptions = {}): Promise<R> {
    const wait = () =>
      this.#context.state(Results).wait({
        queue: this.name,
        id,
        storedIds: storedIdsOf(this.name, id),
        waitMaxMs: checkFrom('waitMaxMs', options.waitMaxMs ?? 60_000, 0),
        isDefaultWait: options.waitMaxMs === undefined,
        signal: options.signal,
        read: (ids, valueMaxBytes) => this.#request(() => this.#store.get(this.name, ids, valueMaxBytes)),
      });
    const result = await wait().catch(async (error: EngineError) => {
      if (['not-found', 'job-cancelled'].includes(String(error?.reason)) && (await this.#adopt(id))) return wait();
      throw error;
    });
    return this.#context.values.decode(result) as R;
  }

  /**
   * Cancels a job, and returns false if it has finished or does not exist. If it is running, its `signal` aborts within
   * a third of the worker's `ttlMs`. A handler that resolves nevertheless completes the job.
   */
  cancel(id: string): Promise<boolean> {
    return this.#changeOne(id, (ids) => this.#store.cancel(this.name, ids));
  }

  /**
   * Cancels the waiting and delayed jobs, and returns their number. A job that starts during the call keeps running.
   *
   * @example
   * await emails.cancelAll({ key: 'acme' });
   */
  async cancelAll(options: QueueCancelAllOptions = {}): Promise<number> {
    const states = options.state === undefined ? QUEUED : [checkState(options.state, QUEUED)];
    const key = options.key === undefined ? undefined : checkName(options.key, 'key');
    const bulk = this.#inBulk(options);
    await this.#intake?.adoptAll(key);
    return bulk.cancel(states, key);
  }

  /**
   * Changes the delay or the priority of a job. Returns false unless it is waiting or delayed.
   *
   * @example
   * await reminders.update(id, { runAt: meeting.startsAt });
   */
  async update(id: string, update: QueueJobUpdate): Promise<boolean> {
    const due = (update?.delayMs ?? update?.runAt) === undefined ? undefined : dueOf(update);
    const priority = update?.priority === undefined ? undefined : checkPriority(update.priority);
    if ((due ?? priority) === undefined) throw invalid('update() needs delayMs, runAt or priority');
    return this.#changeOne(id, (ids) => this.#store.update(this.name, ids, { priority, due }));
  }

  /**
   * Makes a delayed job due now, even if it is waiting for a retry. Returns false unless the job is waiting or delayed.
   */
  runNow(id: string): Promise<boolean> {
    return this.update(id, { delayMs: 0 });
  }

  /**
   * Deletes a job, so that its id can be used again. Returns false if it does not exist or is running. To delete a
   * running job, cancel it and wait until it has stopped. A job with this id that was refused from SQL or a trigger
   * stays a dead letter, and can then be redriven.
   */
  delete(id: string): Promise<boolean> {
    return deleteJob(this.#target, id, () => this.#adopt(id));
  }

  /**
   * Deletes the whole queue with its schedules, and returns the number of jobs. It cancels running jobs and waits for
   * them to stop. The queue is not paused afterwards. Stop the producers first, because jobs that are added meanwhile
   * may stay.
   */
  async deleteAll(options: QueueDeleteAllOptions = {}): Promise<number> {
    const waitMaxMs = checkFrom('waitMaxMs', options.waitMaxMs ?? 60_000, 0);
    const bulk = this.#inBulk(options);
    await this.schedules.deleteAll(options.signal);
    await this.#intake?.adoptAll(undefined);
    await deleteRefusedJobs(this.#target, waitMaxMs, options.signal);
    const count = await bulk.deleteAll(waitMaxMs);
    await this.#request(() => storeKeepMs(this.#context.backend.records, this.name, undefined));
    return count;
  }

  /**
   * Makes one dead letter run again, with a fresh count of attempts. If it has `holdsKey`, it runs before the later
   * jobs of its key. Returns false if the job is not a dead letter.
   */
  redrive(id: string): Promise<boolean> {
    return this.#changeOne(id, (ids) => this.#store.redrive(this.name, ids));
  }

  /** Makes all dead letters run again, or those that the options select, and returns their number. Keys keep their order. */
  async redriveAll(options: QueueRedriveAllOptions = {}): Promise<number> {
    return this.#inBulk(options).redrive(selectionOf(options, 'dead'), checkErrorGroup(options.errorGroup));
  }

  /** Deletes the completed, dead or cancelled jobs, which frees their ids, and returns their number. */
  async purge(state: FinishedJobState, options: QueueBulkOptions = {}): Promise<number> {
    return this.#inBulk(options).purge(checkState(state, FINISHED));
  }

  async #changeOne(id: string, change: (ids: readonly string[]) => Promise<number>): Promise<boolean> {
    const ids = storedIdsOf(this.name, id);
    const isChanged = async (): Promise<boolean> => (await this.#request(() => change(ids))) > 0;
    return (await isChanged()) || ((await this.#adopt(id)) && isChanged());
  }

  /**
   * Moves a job that a SQL function has added from the intake into the queue. Returns whether the caller should look
   * for the job again. Returns true whenever the queue has an intake, even if this call moved nothing, because a worker
   * may just have moved the job.
   */
  async #adopt(id: string): Promise<boolean> {
    await this.#intake?.adopt(id);
    return this.#intake !== undefined;
  }

  get #intake(): Intake | undefined {
    if (this.#store.hasIntake !== true || this.#isInternal) return undefined;
    // The intake uses `#producer` directly, because `#adder` would make it wait for earlier `add()` calls with the same
    // key. Such a call may itself be waiting for the intake, which would be a deadlock.
    this.#ownIntake ??= new Intake(this.#context, {
      ...this.#target,
      schema: this.schemaOutputs,
      add: (jobs) => this.#producer.add(jobs, undefined),
    });
    return this.#ownIntake;
  }

  #inBulk(options: QueueBulkOptions): BulkChange {
    return new BulkChange(this.#target, options);
  }

  get #target(): BulkTarget {
    const { env, values } = this.#context;
    return { env, values, name: this.name, store: this.#store, request: (send) => this.#request(send) };
  }

  /**
   * Lists this queue's workers in all processes. A worker appears a second after it starts, and may stay listed for 90
   * seconds after a crash.
   */
  async workers(): Promise<readonly QueueWorkerInfo[]> {
    return (await listWorkers(this.#context, this.#timeoutMs)).filter(({ queue }) => queue === this.name);
  }

  /** Returns the history of the queue: its throughput, backlog, durations and errors. Default: the last hour. */
  stats(options: StatsOptions = {}): Promise<Stats> {
    return statsOf(this.#context, `queue/${this.name}`, options, this.#timeoutMs, examplesOfJobs(this.#target));
  }

  /** Returns up to `limit` of the dead letters that hold a key, latest first, without their values. @internal */
  async keyHolders(limit: number): Promise<QueueJobInfo[]> {
    return (await keyHolders(this.#target, limit)).map((job) => infoOf(this.#context.values, job));
  }

  /** Stops all workers from claiming jobs until `resume()`. Claimed jobs still run, and jobs can still be added. */
  pause(): Promise<void> {
    return this.#request(() => this.#store.setPaused(this.name, true));
  }

  /** Undoes `pause()`. */
  resume(): Promise<void> {
    return this.#request(() => this.#store.setPaused(this.name, false));
  }

  /** Returns the number of jobs in each state, and whether the queue is paused. */
  async counts(options: QueueCountOptions = {}): Promise<QueueJobCounts> {
    return countJobs(this.#target, options);
  }

  /**
   * Lists the jobs in a state. Finished jobs come latest first. Pass `next` as the `cursor` of the following page. A
   * page ends early at 16 MiB. A job that stays in the state is never skipped, but may be listed twice.
   *
   * @example
   * const { jobs, next } = await emails.list('dead', { finishedSince: deployedAt });
   */
  async list(
    state: QueueJobState,
    options: QueueListOptions & QueueListFilter = {},
  ): Promise<{ readonly jobs: readonly QueueJobInfo<In, R>[]; readonly next: string | undefined }> {
    const { jobs, next } = await listJobs(this.#target, state, options);
    return { jobs: jobs.map((job) => infoOf(this.#context.values, job)), next };
  }

  /**
   * Sends a request through the concurrency limiter. The timeout starts only once the limiter admits the request, so
   * waiting behind a burst of calls does not count towards it.
   */
  #request<T>(send: () => Promise<T>): Promise<T> {
    const { env, limiters } = this.#context;
    const what = `request for queue ${this.name}`;
    return sendRequest(env, { what, limiter: limiters.calls('queue'), timeoutMs: this.#timeoutMs }, send);
  }
}

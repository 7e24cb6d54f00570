/**
 * Moves the jobs that `quorate_add_job()` has stored in the intake into their real queue. Each job has a fixed id, so
 * moving it twice adds nothing. Workers move all jobs. Any other process moves the jobs that one of its calls refers
 * to, so that the call finds every committed job.
 */
import { Batcher } from '@quorate/env/async';
import { reasonOf } from '@quorate/patterns/base';
import {
  INTAKE_ID_PREFIX_LENGTH,
  INTAKE_PREFIX,
  IntakeAheadError,
  type IntakeRequest,
  type OrderedQueueJob,
} from '../../../ports/queue-intake.ts';
import type { AddedIds, ClaimedQueueJob, QueueOutcome, QueueStore } from '../../../ports/queue-store.ts';
import type { Context } from '../../../runtime/context.ts';
import { isCallbackFailure } from '../../../runtime/errors/classify.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { REQUEST_TIMEOUT_MS } from '../../../runtime/intercept.ts';
import { afterMicrotasks } from '../../../runtime/process/microtasks.ts';
import { CodecUse } from '../../../runtime/values/codec-use.ts';
import { type Companion, companionQueueOf } from '../../queue-jobs/companion-queues.ts';
import { storedIdOf } from '../../queue-jobs/job-ids.ts';
import { newJob, VALUE_MAX_BYTES } from '../../queue-jobs/new-jobs.ts';
import type { SchemaOutputs } from '../../queue-jobs/schema-output.ts';
import { type RequestedJob, withContent } from '../../queue-jobs/used-ids.ts';
import { UNFINISHED } from '../management/keyed-jobs.ts';

const JOBS_AT_ONCE = 200;
const BATCH_MAX_LENGTH = 4 * 2 ** 20;
/** The number of intake jobs to read per request. It is small, because each may have a payload of 1 MiB. */
const ROWS_PER_READ = 50;
const RETRY_MS = 1000;

export interface IntakeTarget {
  readonly name: string;
  readonly schema: SchemaOutputs | undefined;
  readonly store: Omit<QueueStore, 'add' | 'completeWithin'>;
  request<T>(send: () => Promise<T>): Promise<T>;
  add(jobs: readonly RequestedJob[]): Promise<AddedIds>;
}

/** A job in the intake queue. It is called a row, to tell it from the job that it becomes in the real queue. */
type Row = ClaimedQueueJob;

interface Move {
  readonly row: Row;
  readonly job: RequestedJob;
}

const hasOrder = ({ isNamed, key }: RequestedJob): boolean => isNamed === true || key !== undefined;

/** Whether the error rejects the job permanently, so that a retry cannot add it. */
const isRejection = (error: unknown): boolean =>
  error instanceof EngineError &&
  (error.code === 'mismatch' || error.code === 'invalid-argument' || error.reason === 'too-large') &&
  !isCallbackFailure(error);

export class Intake {
  readonly #context: Context<unknown>;
  readonly #target: IntakeTarget;
  readonly #name: string;
  /** Sends one batch of moves at a time, so that jobs are added in the order of their rows. */
  readonly #moves: Batcher<Move, void>;

  constructor(context: Context<unknown>, target: IntakeTarget) {
    this.#context = context;
    this.#target = target;
    this.#name = companionQueueOf(INTAKE_PREFIX, target.name);
    const limits = { concurrentMax: 1, itemsMax: JOBS_AT_ONCE, sizeMax: BATCH_MAX_LENGTH, defer: afterMicrotasks };
    this.#moves = new Batcher({ ...limits, send: (moves) => this.#addAll(moves) });
  }

  get companion(): Companion {
    const done: QueueOutcome = { kind: 'complete', result: undefined };
    const handle = (row: Row) =>
      this.#move(row).then(
        () => done,
        (error: unknown) => this.#failure(row, error),
      );
    return {
      queue: this.#name,
      concurrentMax: JOBS_AT_ONCE,
      handler:
        () =>
        ({ job }) =>
          handle(job),
    };
  }

  /**
   * Moves the job with this id into the queue, if it is in the intake. Earlier jobs with the same key are moved first.
   */
  async adopt(id: string): Promise<void> {
    for (const row of await this.#rowsOf(id))
      await (row.key === undefined ? this.#take([row]) : this.#adoptKey(row.key, row.id));
  }

  /**
   * Adds jobs by calling `add`. They must not overtake jobs in the intake that have the same id or key. If the store
   * reports such jobs, this method moves them into the real queue, and then calls `add` again.
   */
  addBehind(jobs: readonly RequestedJob[], add: IntakeTarget['add']): Promise<AddedIds> {
    if (!jobs.some(hasOrder)) return add(jobs);
    const ordered = (job: RequestedJob): RequestedJob & OrderedQueueJob => {
      const idPrefix = job.isNamed ? job.id.slice(0, INTAKE_ID_PREFIX_LENGTH) : undefined;
      return hasOrder(job) ? { ...job, behind: { queue: this.#name, key: job.key, idPrefix } } : job;
    };
    return add(jobs.map(ordered)).catch(async (error: unknown) => {
      if (!(error instanceof IntakeAheadError)) throw error;
      const late = jobs.filter(({ id }) => error.ids.has(id));
      for (const key of new Set(late.flatMap(({ key }) => key ?? []))) await this.#adoptKey(key);
      for (const { isNamed, options } of late) if (isNamed) await this.adopt(JSON.parse(options!).id);
      return add(jobs);
    });
  }

  /** Moves jobs from the intake into the real queue: those with `key`, or all if `key` is undefined. */
  async adoptAll(key: string | undefined): Promise<void> {
    const { store, request } = this.#target;
    if (key !== undefined) return this.#adoptKey(key);
    for (const state of UNFINISHED) {
      let cursor: string | undefined;
      do {
        const page = await request(() => store.list(this.#name, state, ROWS_PER_READ, cursor));
        await this.#take(page.jobs.filter((row) => row.key === undefined));
        for (const each of new Set(page.jobs.flatMap((row) => row.key ?? []))) await this.#adoptKey(each);
        cursor = page.next;
      } while (cursor !== undefined);
    }
  }

  /** Moves the intake's jobs with `key` into the real queue in order. If `lastId` is set, it stops after that job. */
  async #adoptKey(key: string, lastId?: string): Promise<void> {
    const { store, request } = this.#target;
    // A row that the real queue has rejected stays among the key's first rows until a worker dead-letters it. So each
    // read asks for `rejected` more rows, to get past those.
    for (let seen = new Set<string>(), rejected = 0; !seen.has(lastId!);) {
      const ids = await request(() => store.jobsOfKey!(this.#name, key, rejected + ROWS_PER_READ));
      const page = ids.filter((id) => !seen.has(id));
      if (page.length === 0) return;
      const some = page.slice(0, page.indexOf(lastId!) + 1 || undefined);
      for (const id of some) seen.add(id);
      rejected += await this.#take(await this.#read(some));
    }
  }

  async #rowsOf(id: string): Promise<Row[]> {
    const { name, store, request } = this.#target;
    // The id of an intake row starts with a hash of the job id that was passed to `quorate_add_job()`. If none was
    // passed, the row's id is the job id itself.
    const prefixes = [
      storedIdOf(name, id).slice(0, INTAKE_ID_PREFIX_LENGTH),
      ...(/^[\da-f]{24}$/.test(id) ? [id] : []),
    ];
    const rows = await this.#read(await request(() => store.idsWithPrefix!(this.#name, prefixes)));
    return rows.filter(({ data }) => (JSON.parse(data) as IntakeRequest).id === id);
  }

  /** Reads the intake's jobs with these ids, and returns the unfinished ones in the order of `ids`. */
  async #read(ids: readonly string[]): Promise<Row[]> {
    const { store, request } = this.#target;
    const rows = ids.length === 0 ? [] : await request(() => store.get(this.#name, ids));
    return rows.filter(({ state }) => UNFINISHED.includes(state)).sort((a, b) => ids.indexOf(a.id) - ids.indexOf(b.id));
  }

  /**
   * Moves rows into the real queue without claiming them, and returns how many that queue has rejected. A worker may
   * claim one of the rows meanwhile. That worker then moves the row again, which is harmless.
   */
  async #take(rows: readonly Row[]): Promise<number> {
    if (rows.length === 0) return 0;
    const { name, store, request } = this.#target;
    const context = this.#context;
    if (!context.values.hasCodec && (await context.state(CodecUse).isRecorded(REQUEST_TIMEOUT_MS))) {
      const message = `queue ${name} has a job from SQL that no worker has encoded yet: start a worker, or use the application's codec`;
      throw new EngineError('refused', message, { reason: 'unencodable', outcome: 'not-applied' });
    }
    const moves = await Promise.allSettled(rows.map((row) => this.#move(row)));
    const ids = rows.filter((_, index) => moves[index]!.status === 'fulfilled').map(({ id }) => id);
    await request(() => store.cancel(this.#name, ids));
    await request(() => store.delete(this.#name, ids));
    for (const move of moves) if (move.status === 'rejected' && !isRejection(move.reason)) throw move.reason;
    return rows.length - ids.length;
  }

  async #move(row: Row): Promise<void> {
    const { env, values } = this.#context;
    const { id, payload, runAtMs, whenUsed }: IntakeRequest = JSON.parse(row.data);
    const options = { id, key: row.key, runAt: runAtMs === null ? undefined : new Date(runAtMs) };
    const input = values.encode('payload', payload, VALUE_MAX_BYTES);
    const data = this.#target.schema === undefined ? input : await this.#target.schema.settleIfValid(input);
    const plain = newJob(env, data, options, this.#target.name);
    const job = id === row.id ? plain : withContent(values, plain, payload, { whenUsed });
    return this.#moves.add({ row, job: { ...job, replacesCancelled: false } }, job.data.length);
  }

  /**
   * Adds the jobs of `moves` to the real queue, and returns a promise for each. It first tries to add all jobs in one
   * request, and then passes each job whose id was already in use to `#addOne`. If two of the jobs share an id, or the
   * request is rejected permanently, it passes every job to `#addOne`.
   */
  async #addAll(moves: readonly Move[]): Promise<Promise<void>[]> {
    const jobs = moves.map(({ job }) => job);
    const isDistinct = new Set(jobs.map(({ id }) => id)).size === jobs.length;
    const added = isDistinct
      ? await this.#target.add(jobs).catch((error: unknown) => (isRejection(error) ? [] : Promise.reject(error)))
      : [];
    const results: Promise<void>[] = [];
    for (const [index, move] of moves.entries()) {
      results.push(added[index] === undefined ? this.#addOne(move, added.length > 0) : Promise.resolve());
      await results[index]!.catch(() => {});
    }
    return results;
  }

  /**
   * Adds one job from the intake to the real queue. `row` is the job as it is stored in the intake.
   *
   * The real queue may have a cancelled job with the same id. The new job replaces that job if the cancellation came
   * before `row` was added. A job that was cancelled later came from an earlier move of this same row, and must stay
   * cancelled.
   *
   * If the existing job had started, its finish time does not show when its cancellation was requested. So such a job
   * is also replaced whenever `row` is not being retried.
   *
   * @param isRepeat Whether the store has just reported that the job's id is in use.
   */
  async #addOne({ row, job }: Move, isRepeat: boolean): Promise<void> {
    const { name, store, request, add } = this.#target;
    const [existing] = await request(() => store.get(name, [job.id], 0));
    if (isRepeat && existing?.state !== 'cancelled' && existing?.state !== 'running') return;
    let replacesCancelled = existing?.startedAtMs !== undefined && row.attempt <= 1;
    if (existing?.state === 'cancelled' && !replacesCancelled) {
      const [stored] = await request(() => store.get(this.#name, [row.id], 0));
      replacesCancelled = stored !== undefined && existing.finishedAtMs! <= stored.addedAtMs;
    }
    await add([{ ...job, replacesCancelled }]);
  }

  #failure({ id, attempt }: Row, error: unknown): QueueOutcome {
    const { values, warnings } = this.#context;
    const { name } = this.#target;
    const text = values.encodeText(reasonOf(error));
    if (error instanceof EngineError && error.reason === 'job-stopping') return { kind: 'release', delayMs: RETRY_MS };
    if (isRejection(error)) {
      const message = `queue ${name} has rejected a job from SQL, which is now dead letter ${id} of queue ${this.#name}: ${reasonOf(error)}`;
      warnings.emit('QUORATE_QUEUE', message, error);
      return { kind: 'fail', error: text };
    }
    if (isCallbackFailure(error))
      warnings.once('QUORATE_QUEUE', `queue ${name} keeps retrying a job from SQL: ${reasonOf(error)}`, { error });
    return { kind: 'retry', error: text, delayMs: RETRY_MS * Math.min(attempt, 60) };
  }
}

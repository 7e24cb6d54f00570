/**
 * One call of a batch handler. Each job in the batch has its own `Attempt`, so a job ends as soon as its outcome is
 * known, without waiting for the others.
 */

import { reasonOf } from '@quorate/patterns/base';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import type { HandlerRun, Invoke } from '../../../runtime/handlers/handlers.ts';
import { awaitOutcome } from '../../../runtime/handlers/outcome.ts';
import type { StoredWork } from '../../../runtime/handlers/work-hooks.ts';
import { Operation, type OperationCall } from '../../../runtime/tracing/operation.ts';
import { checked } from '../../../runtime/validation/arguments.ts';
import type { QueueDelay } from '../../queue-jobs/job-options.ts';
import type { QueueBatchHandler, QueueBatchJob, QueueJob } from '../job.ts';
import { BATCH_JOB } from '../job-signatures.ts';
import type { Attempt, WorkerConfig } from './attempt.ts';

const BATCH = new Operation('queue.batch');

type Job<Tx> = QueueBatchJob<unknown, unknown, Tx>;

export class Batch<Tx> {
  readonly #config: WorkerConfig<Tx>;
  readonly #attempts: readonly Attempt<Tx>[];
  /** The jobs that have called `join`, at the index of their attempt in `#attempts`. */
  readonly #joined: (Job<Tx> | undefined)[] = [];
  /** The jobs that have joined and have no outcome yet. */
  readonly #open = new Set<Job<Tx>>();
  /**
   * The indexes of the attempts that have called neither `join` nor `leave`. The handler is called when none is left.
   */
  readonly #awaited: Set<number>;
  readonly #full: PromiseWithResolvers<void> = Promise.withResolvers();
  /**
   * The controller of the batch's signal. It is created on demand, because following the jobs' signals forces each job
   * to create its own `AbortController`, which is slow.
   */
  #controller: AbortController | undefined;

  constructor(
    config: WorkerConfig<Tx>,
    handler: QueueBatchHandler<unknown, unknown, Tx>,
    attempts: readonly Attempt<Tx>[],
  ) {
    const { context, name: queue, asyncContext } = config;
    this.#config = config;
    this.#attempts = attempts;
    const hasOpenJobs = (): boolean => this.#open.size > 0;
    const run: HandlerRun = {
      feature: 'queue',
      name: queue,
      asyncContext,
      get isAtLeastOnce() {
        return hasOpenJobs();
      },
    };
    this.#awaited = new Set(attempts.keys());
    void this.#full.promise
      .then(() => context.handlers.run(run, (invoke) => this.#call(handler, invoke)))
      .catch((error: unknown) => {
        if (this.#open.size === 0) {
          const message = `a batch handler of queue ${queue} failed after all its jobs had ended: ${reasonOf(error)}`;
          context.warnings.once('QUORATE_QUEUE', message, { key: `batch ${queue}`, error });
        }
        for (const job of this.#open) job.fail(error);
      });
  }

  /**
   * Adds a job to the batch. The job's attempt calls this in place of a handler, and the promise settles with that
   * job's outcome.
   */
  join(position: number, single: QueueJob<unknown, unknown, Tx>): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const end = (settle: (value: unknown) => void, value: unknown): void => {
        settle(value);
        this.#open.delete(job);
        this.#abortIfUnwanted();
      };
      const { transaction, postpone } = single;
      const job: Job<Tx> = Object.assign(single, {
        succeed: (result?: unknown) => end(resolve, result),
        fail: (error: unknown) => end(reject, error),
        postpone(until: QueueDelay) {
          try {
            postpone(until);
          } catch (error) {
            if (!(error instanceof EngineError && error.reason === 'job-postponed')) throw error;
            end(reject, error);
          }
        },
        async transaction(work: (tx: Tx) => unknown) {
          const result = await transaction(work);
          end(resolve, result);
          return result;
        },
      });
      this.#joined[position] = checked(job, BATCH_JOB);
      this.#open.add(job);
      this.leave(position);
    });
  }

  /**
   * Stops waiting for the job at `position`, because it has joined the batch or has ended early, for example at a rate
   * limit. The batch handler starts once no job is awaited.
   */
  leave(position: number): void {
    if (this.#awaited.delete(position) && this.#awaited.size === 0) this.#full.resolve();
  }

  async #call(handler: QueueBatchHandler<unknown, unknown, Tx>, invoke: Invoke): Promise<void> {
    const jobs = (): Job<Tx>[] => this.#joined.filter((job): job is Job<Tx> => this.#open.has(job!));
    if (this.#open.size === 0) return;
    const signal = (): AbortSignal => this.#signal();
    const batch = {
      get signal() {
        return signal();
      },
    };
    const { env } = this.#config.context;
    const call = (): Promise<unknown> =>
      invoke(
        () => this.#describe(),
        async () => awaitOutcome(env, 'the handler', await handler(jobs(), batch)),
      );
    await (BATCH.isObserved ? this.#traced(call) : call());
    // Each `succeed()` removes a job from `#open`, and aborts the batch's signal if only aborted jobs remain. Clearing
    // `#open` first keeps that from happening to a batch that has succeeded.
    const remaining = [...this.#open];
    this.#open.clear();
    for (const job of remaining) job.succeed();
  }

  /** The attempts of the jobs that the handler receives. */
  get #members(): Attempt<Tx>[] {
    return this.#attempts.filter((_, position) => this.#open.has(this.#joined[position]!));
  }

  #describe(): StoredWork {
    const members = this.#members;
    const items = members.map(({ id, caller }) => ({ id, context: caller.context }));
    // `members` can be empty in a test sandbox with the option `repeat`, which calls the handler a second time. The
    // first call may already have ended all jobs of the batch.
    return { ...(members[0] ?? this.#attempts[0]!).describe(), context: undefined, items };
  }

  #traced(call: () => Promise<unknown>): Promise<unknown> {
    const { context, name } = this.#config;
    const members = this.#members;
    const operation: OperationCall<'queue.batch'> = {
      engine: context.backend.name,
      name,
      count: members.length,
      traceContexts: members.map(({ caller }) => caller.trace).filter((trace) => trace !== undefined),
    };
    return BATCH.trace(operation, () =>
      call().catch((error: unknown) => {
        operation.isInterrupted = members.some(({ interruption }) => interruption === 'shutdown');
        throw error;
      }),
    );
  }

  #signal(): AbortSignal {
    if (this.#controller === undefined) {
      this.#controller = new AbortController();
      for (const { signal } of this.#open) signal.addEventListener('abort', () => this.#abortIfUnwanted());
      this.#abortIfUnwanted();
    }
    return this.#controller.signal;
  }

  /**
   * Aborts the batch's signal once the signals of all open jobs have aborted. Cancelling one job must not abort the
   * work for the others.
   */
  #abortIfUnwanted(): void {
    if (this.#controller === undefined) return;
    for (const { signal } of this.#open) if (!signal.aborted) return;
    const [first] = this.#open;
    if (first !== undefined) this.#controller.abort(first.signal.reason);
  }
}

import type { Context } from '../../runtime/context.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { REQUEST_TIMEOUT_MS } from '../../runtime/intercept.ts';
import { checkAbove, checkName } from '../../runtime/validation/arguments.ts';
import { CodecUse } from '../../runtime/values/codec-use.ts';
import { type ControlledJob, requestExtraRun, setPaused } from '../cron/job-control.ts';
import { JOB_PREFIX, type JobRecord } from '../cron/job-record.ts';
import { JobStore } from '../cron/job-store.ts';
import { StoredRules } from '../cron/stored-rules.ts';
import { inspectSaga, type SagaDetails } from '../inspection/sagas.ts';
import { Lock } from '../lock/lock.ts';
import { unblockKey } from '../outbox/dead-letters.ts';
import type { Problem } from '../problems/check.ts';
import { listProblems } from '../problems/problems.ts';
import { Queue } from '../queue/queue.ts';
import { resumeStuckSaga } from '../saga/resume-stuck.ts';
import { allStats } from '../stats/stats.ts';
import type { AllStatsOptions, NamedStats } from '../stats/types.ts';
import { type StreamStatus, statusesOf, streamNames } from '../stream/status.ts';
import { Stream, type StreamAdmin } from '../stream/stream.ts';
import { AdminWorkflow } from '../workflow/api/admin-workflow.ts';
import { PlainTextGuard } from './plain-text.ts';

/** Options of the methods of {@link Admin}. */
export interface AdminOptions {
  /** Timeout of each request, in milliseconds. A request that times out may still take effect. Default 5,000. */
  readonly timeoutMs?: number;
}

/**
 * Controls jobs, dead letters and sagas by name, from a process that does not have the application's code, such as a
 * dashboard. The application's instances do the actual work. Get it from `shared.admin`.
 *
 * An unknown name rejects with the code `invalid-argument` and the reason `not-found`.
 *
 * @example
 * for (const { name, id, state } of await shared.openSagas()) {
 *   if (state === 'stuck') await shared.admin.retrySaga(name, id);
 * }
 */
export class Admin<Tx = never> {
  readonly #context: Context<unknown>;

  /** @internal */
  constructor(context: Context<unknown>) {
    this.#context = context;
  }

  /**
   * Lists what needs an operator in any feature, such as dead letters, failed runs and work without a worker. Errors
   * come before warnings. It rejects if a feature cannot be read, so an empty list means that all are healthy.
   */
  async problems(options?: AdminOptions): Promise<readonly Problem[]> {
    return listProblems(this.#context, timeoutOf(options));
  }

  /** Returns the history of every queue, workflow and stream that was active in a period. Default: the last hour. */
  stats(options?: AllStatsOptions): Promise<readonly NamedStats[]> {
    return allStats(this.#context, options);
  }

  /**
   * Requests an extra run of a cron job, like `job.runNow()`. An instance starts it within a minute. Returns false if
   * the job is running.
   */
  async runJob(name: string, options?: AdminOptions): Promise<boolean> {
    return requestExtraRun(await this.#job(name, timeoutOf(options)));
  }

  /** Returns a queue, to add or manage its jobs and schedules. Its workers apply their `schema` to what is added. */
  queue(name: string, options?: AdminOptions): Queue<unknown, unknown, Tx> {
    const timeoutMs = timeoutOf(options);
    const queue = new Queue<unknown, unknown, Tx>(this.#context as Context<Tx>, name, { timeoutMs });
    return new PlainTextGuard(this.#context, timeoutMs).queue(queue);
  }

  /** Returns the runs of a workflow, to start, inspect, signal, cancel, terminate or redrive them. */
  workflow(name: string, options?: AdminOptions): AdminWorkflow<Tx> {
    const timeoutMs = timeoutOf(options);
    return new PlainTextGuard(this.#context, timeoutMs).workflow(
      new AdminWorkflow<Tx>(this.#context, name, { timeoutMs }),
    );
  }

  /** Returns a stream, to browse or delete it, or to pause, move, unblock or remove its groups. */
  stream(name: string, options?: AdminOptions): StreamAdmin {
    return Stream.open(this.#context as Context<never>, name, { timeoutMs: timeoutOf(options) });
  }

  /** Lists the names of the streams in order. Unlike `shared.streams()`, it loads nothing else about them. */
  async streamNames(options?: AdminOptions): Promise<readonly string[]> {
    return streamNames(this.#context, timeoutOf(options));
  }

  /**
   * Like `status()` of each of these streams, with shared requests.
   * @internal
   */
  streamStatuses(names: readonly string[]): Promise<readonly (StreamStatus | undefined)[]> {
    return statusesOf(this.#context, names);
  }

  /** Pauses a cron job on all instances, like `job.pause()`. A run in progress continues. */
  async pauseJob(name: string, options?: AdminOptions): Promise<void> {
    await setPaused(await this.#job(name, timeoutOf(options)), true);
  }

  /** Resumes a paused cron job, like `job.resume()`. Instances notice within a minute. */
  async resumeJob(name: string, options?: AdminOptions): Promise<void> {
    await setPaused(await this.#job(name, timeoutOf(options)), false);
  }

  /**
   * Deletes the history and state of a cron job that is no longer declared. An instance that still declares it
   * recreates it, unpaused. Rejects with `in-progress` while the cron job is running.
   */
  async removeJob(name: string, options?: AdminOptions): Promise<void> {
    const { store, lock } = await this.#job(name, timeoutOf(options));
    const held = await lock.tryAcquire();
    if (held === undefined)
      throw new EngineError('in-progress', `cron job ${name} is running: remove it when it has ended`, {
        outcome: 'not-applied',
      });
    try {
      while (!(await store.delete((await store.read()).revision)));
    } finally {
      await held[Symbol.asyncDispose]();
    }
  }

  /**
   * Requeues the dead letters of `key`, like `outbox.redrive()`, and returns their number, which may be 0. List them
   * with `shared.outbox(name).deadLetters()`.
   */
  async redriveDeadLetters(outbox: string, key: string, options?: AdminOptions): Promise<number> {
    return unblockKey(this.#context, checkName(outbox), key, 'retry', timeoutOf(options));
  }

  /** Deletes the dead letters of `key`, like `outbox.drop()`, and returns their number, which may be 0. */
  async dropDeadLetters(outbox: string, key: string, options?: AdminOptions): Promise<number> {
    return unblockKey(this.#context, checkName(outbox), key, 'drop', timeoutOf(options));
  }

  /**
   * Gives the failed step of a stuck saga a new set of attempts, and does not wait for the result. An instance that
   * calls `recover()` continues it within its `pollMs`. Returns false if the saga is running or has ended.
   */
  async retrySaga(name: string, id: string, options?: AdminOptions): Promise<boolean> {
    return resumeStuckSaga(this.#context, name, id, timeoutOf(options));
  }

  /** Returns the input and history of an unfinished saga. Returns undefined if it has ended or does not exist. */
  async inspectSaga(name: string, id: string, options?: AdminOptions): Promise<SagaDetails | undefined> {
    return inspectSaga(this.#context, checkName(name), checkName(id, 'id'), timeoutOf(options));
  }

  /**
   * Deletes the note that the application uses a codec, so that coordinators without one can store values again. Call
   * it after the last process with the codec has stopped. Returns false if there was no such note.
   */
  async forgetCodec(options?: AdminOptions): Promise<boolean> {
    return this.#context.state(CodecUse).forget(timeoutOf(options));
  }

  async #job(name: string, timeoutMs: number): Promise<ControlledJob> {
    const store = new JobStore(this.#context, checkName(name), timeoutMs);
    const resolve = (record: JobRecord | undefined): JobRecord => {
      if (record !== undefined) return record;
      throw new EngineError('invalid-argument', `there is no cron job ${name}`, { reason: 'not-found' });
    };
    const rules = await new StoredRules().of(resolve((await store.read()).record));
    const lock = new Lock(this.#context, JOB_PREFIX + name, { timeoutMs });
    return { store, lock, rules, isRunningHere: false, resolve };
  }
}

function timeoutOf(options: AdminOptions = {}): number {
  return checkAbove('timeoutMs', options.timeoutMs ?? REQUEST_TIMEOUT_MS, 0);
}

import { Coalescer } from '../../runtime/async/coalescer.ts';
import { orAborted } from '../../runtime/async/or-aborted.ts';
import type { Context } from '../../runtime/context.ts';
import { outsideAll } from '../../runtime/process/lock-scopes.ts';
import { ProcessDirectory } from '../../runtime/process-directory.ts';
import { checkFunction, checkName } from '../../runtime/validation/arguments.ts';
import { calendarOf } from '../calendar/calendar.ts';
import { checkNewZone } from '../calendar/zone.ts';
import { historyOf, type JobRun } from './history.ts';
import { type ControlledJob, requestExtraRun, setPaused } from './job-control.ts';
import { JobDefinition } from './job-definition.ts';
import { register } from './job-record.ts';
import { JobScheduler } from './job-scheduler.ts';
import { registerJob } from './job-writes.ts';
import { checkJobOptions, type JobHandler, type JobOptions } from './options.ts';
import { awaitRun } from './run-waits.ts';

export type { JobContext, JobHandler, JobOptions } from './options.ts';

/**
 * A cron job. Each run happens on one instance, and runs do not overlap. Create it with `shared.cron()`.
 *
 * PostgreSQL, MySQL and Redis decide by their own clock when a run is due. On other backends, the instance with the
 * fastest clock decides.
 */
export class Job<Tx = never> implements AsyncDisposable {
  /** The name of the job. */
  readonly name: string;
  readonly #job: JobDefinition<Tx>;
  readonly #scheduler: JobScheduler<Tx>;
  /** Resolves when the scheduler has stopped. */
  readonly #stopped: Promise<void>;
  readonly #runRequests = new Coalescer<boolean>();
  /** On a connection pool, concurrent `pause` and `resume` calls could overtake each other. The last call must win. */
  readonly #pauseRequests = new Coalescer<void>();
  #wantsPause = false;

  private constructor(job: JobDefinition<Tx>) {
    this.name = job.name;
    this.#job = job;
    this.#scheduler = new JobScheduler(job);
    this.#stopped = outsideAll(() => this.#scheduler.run());
  }

  /** Registers the job, retrying while the backend is unreachable. Rejects on permanent errors. @internal */
  static async start<Tx>(
    context: Context<Tx>,
    name: string,
    given: JobOptions,
    work: JobHandler<Tx>,
  ): Promise<Job<Tx>> {
    const options = checkJobOptions(given);
    checkFunction('work', work);
    checkName(name);
    checkNewZone(options.timeZone);
    const calendar = await calendarOf(options, context.warnings);
    const job = new JobDefinition(context, name, calendar, options, work);
    context.declarations.start(
      { subject: `cron job ${name}`, identity: [work, calendar.text], advice: 'stop the first, or use another name' },
      () => ({ stopping: job.stopped, stop: () => job.stop() }),
    );
    try {
      const since = await orAborted(registerJob(job), context.shutdown.closed);
      job.rules = { ...job.rules, since };
      context.state(ProcessDirectory).addTask(job.stopped, () => ({ kind: 'cron', name }));
      // Only a warning, because a program whose one-off date has passed must still start.
      if (calendar.next(since) === undefined)
        context.warnings.emit(
          'QUORATE_JOB',
          `cron job ${name} will not run: all times of ${calendar.text} are in the past`,
        );
    } catch (error) {
      job.stop();
      throw error;
    }
    return new Job(job);
  }

  /** Returns the recent runs on all instances, newest first. */
  async history(): Promise<readonly JobRun[]> {
    const { store } = this.#job;
    return historyOf((await store.limited(() => store.read())).record);
  }

  /**
   * Requests an extra run, on this instance or within a minute on another, and does not wait for it. Returns false if
   * the job is running. A pending retry starts immediately instead. A scheduled time that is already due replaces the
   * extra run if an instance has skipped it before, or with `missed: 'none'`.
   */
  runNow(): Promise<boolean> {
    const request = async (): Promise<boolean> => {
      const isRequested = await requestExtraRun(this.#controlled());
      this.#scheduler.wake();
      return isRequested;
    };
    return this.#runRequests.join(this.name, () => this.#job.store.limited(request));
  }

  /** Pauses the schedule on all instances. A run in progress continues, and `runNow()` still works. */
  async pause(): Promise<void> {
    await this.#setPaused(true);
  }

  /** Resumes the schedule, on other instances within a minute. `missed` applies to the times that have passed. */
  async resume(): Promise<void> {
    await this.#setPaused(false);
    this.#scheduler.wake();
  }

  /**
   * Stops running the job on this instance. Aborts the signal of a run in progress and waits for it to end. It does not
   * wait when called from that run, which then continues, or from a job that the run is itself stopping.
   */
  async stop(): Promise<void> {
    this.#job.stop();
    const held = this.#scheduler.runningUnder;
    await (held === undefined ? this.#stopped : awaitRun(held, this.#stopped));
  }

  /** Calls `stop()`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  #setPaused(isPaused: boolean): Promise<void> {
    this.#wantsPause = isPaused;
    const write = (): Promise<void> => setPaused(this.#controlled(), this.#wantsPause);
    return this.#pauseRequests.join(this.name, () => this.#job.store.limited(write));
  }

  #controlled(): ControlledJob {
    const { store, lock, rules } = this.#job;
    const isRunningHere = this.#scheduler.runningUnder !== undefined;
    return { store, lock, rules, isRunningHere, resolve: (record, now) => register(record, rules, now) };
  }
}

import type { Context } from '../../runtime/context.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { errorText } from '../../runtime/errors/error-details.ts';
import { guardedListener } from '../../runtime/handlers/listeners.ts';
import type { StoredWork } from '../../runtime/handlers/work-hooks.ts';
import { Operation, type OperationCall } from '../../runtime/tracing/operation.ts';
import { watchForStall } from '../../runtime/tracing/stalls.ts';
import { type JobRun, toJobRun } from './history.ts';
import { CRASHED, JOB_PREFIX, type StoredRun } from './job-record.ts';

const RUN = new Operation('job.run');

/** A run is reported when this many shutdowns have interrupted it. */
const INTERRUPTIONS_REPORTED = 3;

/** Reports the problems of one job to `onError`, as warnings, and to metrics and traces. */
export class JobReporter {
  readonly #context: Context<unknown>;
  readonly #name: string;
  readonly #onError: ((error: unknown, run?: JobRun) => unknown) | undefined;
  #hasReportedClock = false;

  constructor(context: Context<unknown>, name: string, onError: ((error: unknown, run?: JobRun) => void) | undefined) {
    this.#context = context;
    this.#name = name;
    this.#onError = onError && guardedListener(context.warnings, `onError of cron job ${name}`, onError);
  }

  /**
   * Calls `onError`, and `onFailed` if the run has no attempt left. Never throws: if they fail, even asynchronously,
   * their errors become warnings.
   */
  error(error: unknown, run?: StoredRun): void {
    if (this.#onError === undefined) this.#warnOfFailure(error, run);
    else this.#onError(error, run && toJobRun(run));
    if (run?.outcome === 'failed') this.#context.hooks.failed(this.describe(run), 'failed', error);
  }

  /** No call has added the run, so it has no context. */
  describe({ scheduledAt, attempts: attempt }: StoredRun): StoredWork {
    return { kind: 'cron', name: this.#name, id: new Date(scheduledAt).toISOString(), attempt, context: undefined };
  }

  /** Traces one attempt. `isInterrupted` is called if it rejects, since an aborted handler may throw any error. */
  trace(run: StoredRun, attempt: () => Promise<unknown>, isInterrupted: () => boolean): Promise<unknown> {
    if (!RUN.isObserved) return attempt();
    const call = this.#callOf(run);
    return RUN.trace(call, () =>
      attempt().catch((error: unknown) => {
        call.isInterrupted = isInterrupted();
        throw error;
      }),
    );
  }

  /** Reports the last attempt of a run on behalf of its process, which crashed before it could do so. */
  exhausted(run: StoredRun): void {
    const error = new Error(run.error);
    if (RUN.isObserved) RUN.begin(this.#callOf(run))(error);
    this.error(error, run);
  }

  /** Reports what happened to the earlier attempts of a run that starts again. `previous` is its state before. */
  restarting(previous: StoredRun): void {
    const { attempts, interruptions = 0, outcome } = previous;
    if (outcome === 'running') {
      if (RUN.isObserved) RUN.begin(this.#callOf(previous))(new Error(CRASHED));
      this.#warn(`attempt ${attempts} of cron job ${this.#name} has no result, so the run starts again: ${CRASHED}`);
    } else if (interruptions >= INTERRUPTIONS_REPORTED) {
      this.#warn(
        `a run of cron job ${this.#name} starts again after being interrupted by ${interruptions} shutdowns: check whether it makes the process exit, or let it finish with close({ jobsMs })`,
      );
    }
  }

  /** Warns if the attempt is still running after `afterMs`. Dispose of the result when it ends. */
  watchForStall(run: StoredRun, afterMs: number): Disposable {
    const onStall = (): undefined => {
      this.#warn(
        `cron job ${this.#name} has been running for ${Math.round(afterMs / 1000)} s, and no other run can start until it ends: set runMaxMs to abort a run that hangs, or raise warnAfterMs if this is normal`,
      );
    };
    return watchForStall(this.#context.env, { kind: 'job.stall', call: this.#callOf(run), afterMs, onStall });
  }

  /** Explains a lost lease if the pool is to blame. The run would otherwise restart again and again without a hint. */
  aborted(reason: unknown): void {
    const { backend, warnings } = this.#context;
    const isLost = reason instanceof EngineError && reason.code === 'lease-lost';
    if (!isLost || backend.leases.unavailableReason === undefined) return;
    const message = `cron job ${this.#name} lost its lease because the pool had no free connection to renew it, and may run again: set concurrentMax below the pool size, or use a separate pool for postgres() or mysql()`;
    warnings.once('QUORATE_POOL', message, { key: 'job lease lost to the pool' });
  }

  /** The job cannot run before `doneUntil` without repeating runs, so explain why it does not. */
  recordedInFuture(doneUntil: number): void {
    if (this.#hasReportedClock) return;
    this.#hasReportedClock = true;
    const until = new Date(doneUntil).toISOString();
    const message = `cron job ${this.#name} is recorded as run until ${until}, which is in the future: a clock was wrong. It resumes at that time, or when you delete the record ${JOB_PREFIX}${this.#name} with admin.removeJob() or quorate cron remove`;
    this.error(new EngineError('refused', message));
  }

  #callOf({ scheduledAt, attempts }: StoredRun): OperationCall<'job.run'> {
    const engine = this.#context.backend.name;
    return { engine, name: this.#name, scheduledAt: new Date(scheduledAt), attempt: attempts };
  }

  #warnOfFailure(error: unknown, run: StoredRun | undefined): void {
    const { hooks, warnings } = this.#context;
    const work = run && hooks.fieldsOf(this.describe(run), run.outcome === 'failed' ? 'failed' : undefined);
    warnings.emit('QUORATE_JOB', `cron job ${this.#name} failed: ${errorText(error)}`, error, work);
  }

  #warn(message: string): void {
    this.#context.warnings.emit('QUORATE_JOB', message);
  }
}

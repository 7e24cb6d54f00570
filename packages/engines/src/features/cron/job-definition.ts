import { backoff, type Delay } from '../../runtime/async/retry.ts';
import type { Context } from '../../runtime/context.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { guardedDelay } from '../../runtime/handlers/listeners.ts';
import { boundOption } from '../../runtime/validation/arguments.ts';
import type { Calendar } from '../calendar/calendar.ts';
import { Lock } from '../lock/lock.ts';
import { JobGroup } from './job-group.ts';
import { JOB_PREFIX, type JobRules } from './job-record.ts';
import { JobReporter } from './job-reporter.ts';
import { JobStore } from './job-store.ts';
import { type JobHandler, type JobOptions, type JobSettings, settingsOf } from './options.ts';

/** One job as this instance declared it: its validated options, and the objects that its scheduler works with. */
export class JobDefinition<Tx> {
  readonly context: Context<Tx>;
  readonly name: string;
  readonly handler: JobHandler<Tx>;
  readonly settings: JobSettings;
  readonly lock: Lock<Tx>;
  readonly store: JobStore;
  readonly reporter: JobReporter;
  /** The delay after a failed attempt. */
  readonly retryDelayMs: Delay;
  /** The delay after a failed request to the backend. */
  readonly requestDelayMs: Delay;
  /** Replaced once, when the job has been registered. */
  rules: JobRules;
  readonly #stop = new AbortController();

  constructor(context: Context<Tx>, name: string, calendar: Calendar, options: JobOptions, handler: JobHandler<Tx>) {
    this.context = context;
    this.name = name;
    this.handler = handler;
    const { acquirer, records } = context.state(JobGroup);
    this.lock = new Lock(context, JOB_PREFIX + name, options, { acquirer });
    this.settings = settingsOf(context.backend, options);
    const { missed, attemptsMax, historyMax, stallMs, timeoutMs } = this.settings;
    this.rules = { calendar, missed, attemptsMax, historyMax, stallMs };
    this.store = new JobStore(context, name, timeoutMs, records);
    this.reporter = new JobReporter(context, name, boundOption(options, 'onError'));
    const defaultDelayMs = backoff(context.env, { baseMs: 10_000, capMs: 600_000, jitter: { kind: 'none' } });
    this.retryDelayMs = guardedDelay(
      context.warnings,
      'QUORATE_JOB',
      `cron job ${name}`,
      options.retryDelayMs,
      defaultDelayMs,
    );
    this.requestDelayMs = backoff(context.env, { baseMs: 100, capMs: 5000, jitter: { kind: 'equal' } });
  }

  /** Aborts when `stop()` is called. */
  get stopped(): AbortSignal {
    return this.#stop.signal;
  }

  /** Whether the job was stopped, or the coordinator is closing. */
  get isStopping(): boolean {
    return this.stopped.aborted || this.context.shutdown.closing.aborted;
  }

  /** Also false during the grace periods of `close()`, because a run that started then would soon be interrupted. */
  get mayStart(): boolean {
    return !this.stopped.aborted && this.context.shutdown.phase === 'open';
  }

  stop(): void {
    this.#stop.abort(new EngineError('closed', `cron job ${this.name} was stopped on this instance`));
  }
}

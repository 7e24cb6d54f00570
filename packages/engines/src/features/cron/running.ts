import { onAbort } from '@quorate/patterns/base';
import { PendingSet } from '../../runtime/async/pending-set.ts';
import type { Context } from '../../runtime/context.ts';
import { ConcurrencyLimiter } from '../../runtime/limiter/concurrency-limiter.ts';

/** What the jobs of one process have in common. */
export class Running {
  /** Many are due together. */
  readonly pace: ConcurrencyLimiter;
  readonly #context: Context<unknown>;
  /** How many are at work. */
  count = 0;
  /** Until their end is written down, which may outlast their lease. */
  readonly runs: PendingSet<object> = new PendingSet();
  /** That they have taken all connections of the pool. */
  hasWarned = false;
  readonly #rooms = new Map<number, ConcurrencyLimiter>();
  /** By name, of the job that was started last. */
  readonly #schedules = new Map<string, { readonly text: string }>();

  constructor(context: Context<unknown>) {
    this.#context = context;
    this.pace = context.limiters.background('job');
  }

  /** `close` has been called, so a run that started now would soon be interrupted. */
  get isEnding(): boolean {
    return this.#context.shutdown.phase !== 'open';
  }

  /** Until `stopped`. A second schedule is taken for that of another deployment, whose times are not made up for. */
  noteSchedule(name: string, text: string, stopped: AbortSignal): void {
    if ((this.#schedules.get(name)?.text ?? text) !== text) {
      const message = `job ${name} has two schedules in this process and may skip runs: stop the first, or use different names`;
      globalThis.process?.emitWarning?.(message, { code: 'QUORATE_JOB' });
    }
    const schedule = { text };
    this.#schedules.set(name, schedule);
    onAbort(stopped, { handleEvent: () => this.#schedules.get(name) === schedule && this.#schedules.delete(name) });
  }

  /** One limiter per `runningMax`. With a common one, jobs with a larger maximum could starve the others. */
  roomFor(runningMax: number): ConcurrencyLimiter {
    if (!this.#rooms.has(runningMax))
      this.#rooms.set(runningMax, new ConcurrencyLimiter(this.#context.env, { limit: runningMax }));
    return this.#rooms.get(runningMax)!;
  }
}

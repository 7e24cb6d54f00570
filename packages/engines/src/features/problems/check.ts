/** The interface through which each feature reports its problems. */
import type { Backend } from '../../ports/backend.ts';
import type { Context } from '../../runtime/context.ts';
import { listProcesses, type ProcessInfo } from '../../runtime/process-directory.ts';
import { readSeries } from '../stats/reading.ts';
import type { Series } from '../stats/series.ts';
import { periodOf } from '../stats/stats.ts';
import type { Subject } from '../stats/storage.ts';

/**
 * Something that needs an operator, as listed by `shared.admin.problems()`.
 *
 * Failing outboxes, schedules and actors are reported by the process in which they fail, within a few seconds. Retries,
 * and failures that are no longer kept, come from the statistics, within a minute.
 */
export interface Problem {
  /** The kind of thing that has the problem. */
  readonly feature: 'queue' | 'workflow' | 'stream' | 'outbox' | 'saga' | 'cron' | 'actors' | 'lock' | 'cluster';
  /** Its name. For actors, that of their group. For a cluster, that of the store, such as `kv`. */
  readonly name: string;
  /**
   * The consumer group of a stream, or the type of actors. For a queue or a workflow, `schedules`, `intake` for the
   * messages from SQL and transactions, or `actions` for those of triggers.
   */
  readonly part?: string | undefined;
  /**
   * - `dead-letters`: jobs, events, messages or signals were given up.
   * - `stuck`: runs, sagas, partitions or the keys of a queue wait for an operator.
   * - `failed`: runs have failed recently.
   * - `failing`: attempts keep failing.
   * - `late`: work has been due for over five minutes.
   * - `paused`: work is due, but has been paused.
   * - `stalled`: an attempt has exceeded `warnAfterMs`.
   * - `lost`: a lock was lost while in use, in the last hour.
   * - `unavailable`: a store of the cluster refuses requests, as when a range has no quorum.
   */
  readonly kind:
    | 'dead-letters'
    | 'stuck'
    | 'failed'
    | 'failing'
    | 'late'
    | 'paused'
    | 'stalled'
    | 'lost'
    | 'unavailable';
  /**
   * A `warning` may pass by itself, or may be intended.
   *
   * - `dead-letters`, `stuck` and `unavailable` are errors. Dead jobs that are kept for under an hour count like
   *   `failed`.
   * - `failed` is an error if no run has completed in the last hour.
   * - `failing` is an error for a cron job, a schedule, an outbox or an actor. A queue, step or consumer group is
   *   reported if it has unfinished work whose retries span 30 seconds, and are pending or were due in the last ten
   *   minutes. That is an error after five retries without a success. It is a warning if five or more retries outnumber
   *   the successes of those minutes, or one job has failed five times.
   * - `late` is an error for an outbox, a schedule, or a queue or workflow without a worker.
   * - `stalled` is an error for a cron job.
   * - All others are warnings.
   */
  readonly severity: 'error' | 'warning';
  /** How many jobs, runs, events or attempts it concerns. Counting may stop at 1,000. */
  readonly count: number;
  /** Set if counting has stopped. */
  readonly isCapped?: true;
  /** Set if `count` covers a period, which begins at this time. `find()` takes it as `finishedSince`. */
  readonly since?: Date;
  /** A short description, such as `3 dead letters`. */
  readonly message: string;
  /** The most frequent or the latest error, if one is known. */
  readonly error?: string | undefined;
}

export type Symptom = Omit<Problem, 'feature' | 'name' | 'part'>;

/** The state of one queue, workflow, consumer group or the like. */
export interface Finding extends Pick<Problem, 'name' | 'part'> {
  /** A summary, for when nothing is wrong. */
  readonly state: string;
  /** The numbers in `state`, by the state of the jobs or runs that they count. */
  readonly counts?: Readonly<Record<string, number>>;
  readonly symptoms: readonly Symptom[];
}

export interface Check {
  readonly feature: Problem['feature'];
  isSupported(backend: Backend<never>): boolean;
  /** It only reads, and its cost must not grow with the amount of finished work. */
  run(inspection: Inspection): Promise<readonly Finding[]>;
}

/** What the checks of one round share. */
export class Inspection {
  readonly context: Context<unknown>;
  readonly timeoutMs: number;
  #lastHour: Promise<ReadonlyMap<Subject, Series>> | undefined;
  #processes: Promise<readonly ProcessInfo[]> | undefined;

  constructor(context: Context<unknown>, timeoutMs: number = 5000) {
    this.context = context;
    this.timeoutMs = timeoutMs;
  }

  processes(): Promise<readonly ProcessInfo[]> {
    this.#processes ??= listProcesses(this.context, this.timeoutMs);
    return this.#processes;
  }

  /** The statistics of everything that was active in the last hour, by the minute. */
  lastHour(): Promise<ReadonlyMap<Subject, Series>> {
    const { context, timeoutMs } = this;
    this.#lastHour ??= periodOf(context, {}).then((period) => readSeries(context, { prefix: '' }, period, timeoutMs));
    return this.#lastHour;
  }

  /** The time on the backend's clock. */
  async now(): Promise<number> {
    await this.context.serverClock.refresh();
    return this.context.serverClock.now();
  }
}

/** Counting takes time in proportion to the result, so it stops here. */
export const COUNT_MAX = 1000;
/** How many queues or workflows are examined concurrently. The pool is the application's. */
export const CHECKS_AT_ONCE = 4;
/** Work that has been due for this long suggests that its workers are missing or overloaded. */
export const LATE_MS = 300_000;
export const LATE = 'for over 5 minutes';
/** How long an event that needs no repair, such as a failed run, counts as a problem. */
export const RECENT_MS = 3_600_000;

const capped = (count: number): string =>
  `${Math.min(count, COUNT_MAX).toLocaleString('en')}${count > COUNT_MAX ? '+' : ''}`;

/** Formats counts: `3 waiting, 1,000+ completed`. */
export const tally = (counts: Readonly<Record<string, number>>): string =>
  Object.entries(counts)
    .map(([state, count]) => `${capped(count)} ${state}`)
    .join(', ');

/**
 * Returns a symptom unless `count` is 0.
 *
 * @param text A noun, and what follows it in the message.
 */
export function symptom(
  severity: Problem['severity'],
  kind: Problem['kind'],
  count: number,
  text: readonly [noun: string, rest?: string],
  error?: string,
): Symptom[] {
  if (count === 0) return [];
  const [noun, rest] = text;
  const message = `${capped(count)} ${noun}${count === 1 ? '' : 's'}${rest === undefined ? '' : ` ${rest}`}`;
  const amount = count > COUNT_MAX ? ({ count: COUNT_MAX, isCapped: true } as const) : { count };
  return [{ kind, severity, ...amount, message, ...(error !== undefined && { error }) }];
}

/** The results of `stats()` on a queue, a workflow or a stream, and of `shared.admin.stats()`. */
import type { PointInTime } from '../../runtime/validation/times.ts';

/** What has statistics. */
export type StatsKind = 'queue' | 'workflow' | 'stream';

/**
 * Options of `stats()`. Minutes are kept for two days, and hours for 30 days. The period is widened to whole minutes,
 * or to whole hours if `intervalMs` is a multiple of an hour, and is limited to what is kept.
 */
export interface StatsOptions {
  /** The start of the period. Default: an hour before `until`. */
  readonly since?: PointInTime | undefined;
  /** The end of the period, exclusive. Default: now. */
  readonly until?: PointInTime | undefined;
  /**
   * The time that one point covers. It must be a multiple of a minute, or of an hour if `since` is over two days ago.
   * By default it is the shortest possible.
   */
  readonly intervalMs?: number | undefined;
}

/** Options of a workflow's `stats()`. */
export interface WorkflowStatsOptions extends StatsOptions {
  /** Returns the figures of the steps with this name, instead of those of the runs. */
  readonly step?: string | undefined;
}

/** Options of a stream's `stats()`. */
export interface StreamStatsOptions extends StatsOptions {
  /** Returns the figures of one consumer group, instead of the sum of all. */
  readonly group?: string | undefined;
}

/** Options of `shared.admin.stats()`. */
export interface AllStatsOptions extends StatsOptions {
  /** Selects the queues, the workflows or the streams. Default: all. */
  readonly kind?: StatsKind | undefined;
  /** Timeout of each request, in milliseconds. Default 5,000. */
  readonly timeoutMs?: number | undefined;
}

/** A distribution of durations, in milliseconds. The percentiles come from a histogram, and are within 10% or 1 ms. */
export interface StatsDurations {
  /** The number of measurements. */
  readonly count: number;
  /** Their average. */
  readonly meanMs: number;
  /** The median. */
  readonly p50Ms: number;
  /** The 95th percentile. */
  readonly p95Ms: number;
  /** The 99th percentile. */
  readonly p99Ms: number;
  /** The longest. */
  readonly maxMs: number;
}

/** What has happened during some time. */
export interface StatsFigures {
  /**
   * Jobs added, runs started or events appended. It is 0 for a step.
   *
   * Duplicates do not count. Work from SQL counts when it leaves the intake, and events from SQL when a process next
   * uses their stream. Jobs and runs with `tx` count if it commits within five minutes. They also count after a
   * rollback if a worker has `keepMax`, `keepDeadMax`, or a `keepMs` or `keepDeadMs` below ten minutes.
   */
  readonly added: number;
  /** Jobs, runs or steps that have succeeded, or events that a group has handled. */
  readonly completed: number;
  /** Attempts that have failed and will be repeated. For a workflow, those of its steps. */
  readonly retried: number;
  /** Jobs and events that were given up, runs that have failed or become stuck, or steps that have failed finally. */
  readonly failed: number;
  /**
   * The most jobs or runs that were due and waiting, or the greatest lag of a group. Busy workers and producers measure
   * it once a minute, and count up to 100,000 jobs or runs. Undefined if none has measured it.
   */
  readonly backlog: number | undefined;
  /**
   * From the time at which work was due until its start. Undefined if nothing has started, and for a step.
   *
   * On PostgreSQL and MySQL, the wait of a job with a key begins when it gets a slot of that key.
   */
  readonly wait: StatsDurations | undefined;
  /** The duration of attempts. For a workflow, that of runs from their start to their end. Undefined if none ended. */
  readonly run: StatsDurations | undefined;
}

/** The figures of one interval. */
export interface StatsPoint extends StatsFigures {
  /** The start of the interval, a multiple of `intervalMs` since the Unix epoch. */
  readonly at: Date;
}

/**
 * The errors that have the same cause. An error's innermost `cause` counts, or the first of an `AggregateError`: its
 * class, its `facts`, and the first 150 characters of its message without the variable parts. Each hour of minutes and
 * each day of hours keeps 20 groups.
 */
export interface StatsError {
  /**
   * Identifies the group in every period and process. Pass it as `errorGroup` to list, count or redrive the work whose
   * last error is in the group. That does not apply to `other`, the errors that did not fit among the stored groups, or
   * to `encoded`, those that this process cannot decode.
   */
  readonly id: string;
  /** The class, such as `TypeError`. */
  readonly name: string;
  /** The error's `code`, its `status` or `statusCode`, and the violated `constraint`, if it has them. */
  readonly facts: Readonly<Partial<Record<'code' | 'status' | 'constraint', string | number>>>;
  /**
   * The message, with `*` for numbers, ids, quoted or assigned values, email addresses and paths. Of a URL, only the
   * host is left, and with a `code` not even that. A number after `HTTP` or `status` stays.
   */
  readonly message: string;
  /** The step or consumer group in which it has last occurred. */
  readonly part?: string | undefined;
  /** How often it has occurred: the sum of `retried` and `failed`. */
  readonly count: number;
  /** How often the work was then retried. */
  readonly retried: number;
  /** How often the work was then given up. */
  readonly failed: number;
  /** Its first occurrence in the period. */
  readonly firstAt: Date;
  /** Its last occurrence in the period. */
  readonly lastAt: Date;
  /**
   * A recent occurrence, with the id of its job, run or event, and its step or consumer group. It is read from work
   * that is still kept, and is missing if there is none, and in `shared.admin.stats()`.
   */
  readonly example?: { readonly message: string; readonly id: string; readonly part?: string | undefined } | undefined;
}

/** The totals of one step name or consumer group. */
export interface StatsPart extends StatsFigures {
  /** The name of the step or group. Beyond 50 names, the others are added up under `(other)`. */
  readonly name: string;
}

/**
 * The history of a queue, a workflow or a stream. Other processes report at the end of each minute.
 *
 * During an outage, a process keeps an hour of figures and writes them later. Attempts that a crash interrupts do not
 * count as `retried`. Deleting a queue does not delete its history. Each active minute or hour takes about 200 bytes,
 * and as much again for each step name or group, so a queue that is always busy takes about 750 KB.
 */
export interface Stats {
  /** The start of the period that the figures cover. */
  readonly since: Date;
  /** Its end, exclusive. It may lie in the future, because the current minute or hour is included. */
  readonly until: Date;
  /** The time that one point covers. */
  readonly intervalMs: number;
  /** One point for every interval of the period, oldest first. Without activity, its counts are 0. */
  readonly points: readonly StatsPoint[];
  /** The figures of the whole period. */
  readonly total: StatsFigures;
  /** The errors of the period, the most frequent first. */
  readonly errors: readonly StatsError[];
  /** The steps of a workflow or the groups of a stream, sorted by name. Empty if one of them was selected. */
  readonly parts: readonly StatsPart[];
}

/** An entry of `shared.admin.stats()`, which lists everything that was active in the period, by kind and name. */
export interface NamedStats extends Stats {
  /** What the figures belong to. */
  readonly kind: StatsKind;
  /** The name of the queue, workflow or stream. */
  readonly name: string;
}

/**
 * One entry of `writeStats`, with which tests store a history.
 */
export interface StatsSample {
  readonly kind: StatsKind;
  readonly name: string;
  /** A step or a group. Its figures are not added to those of the workflow or stream. */
  readonly part?: string | undefined;
  readonly at: Date;
  readonly added?: number | undefined;
  readonly completed?: number | undefined;
  readonly backlog?: number | undefined;
  readonly waitsMs?: readonly number[] | undefined;
  readonly runsMs?: readonly number[] | undefined;
  /** These make up `retried` and `failed`. */
  readonly errors?:
    | readonly { readonly error: unknown; readonly retried?: number; readonly failed?: number }[]
    | undefined;
}

/**
 * The stored record of a schedule, and the pure functions that change it. The property names are part of the stored
 * format. Times are milliseconds since the Unix epoch. See docs/decisions/0056-schedules-and-intake.md.
 */
import { LruMap } from '@quorate/patterns/resilience';
import type { Context } from '../../runtime/context.ts';
import { randomId } from '../../runtime/random-id.ts';
import { type Calendar, parseCalendar, type ScheduleOptions } from '../cron/calendar.ts';
import { type MissedRunPolicy, passedLocally } from '../cron/missed.ts';
import type { ScheduleDefinition, ScheduleOutcome } from './options.ts';

/** A worker leaves a schedule with a later format to a newer release. */
export const FORMAT = 1;
const CALENDARS_MAX = 256;

export interface StoredDefinition extends Omit<ScheduleDefinition, 'input'> {
  /** From `values.encode`. */
  readonly input?: string | undefined;
  readonly missed: MissedRunPolicy;
  readonly overlap: 'skip' | 'allow';
}

export interface StoredOutcome {
  readonly scheduledAt: number;
  readonly at: number;
  readonly outcome: ScheduleOutcome['outcome'];
  readonly missedSince?: number | undefined;
}

export interface ScheduleRecord {
  readonly format: number;
  readonly definition: StoredDefinition;
  /** When its times were last changed. Earlier times of its calendar do not count. */
  readonly since: number;
  /** The first time that has not been handled, and the only one that may be started. Undefined if none is left. */
  readonly nextAt?: number | undefined;
  /** `nextAt` in the writer's local time. */
  readonly nextLocal?: number | undefined;
  /** The first of the times that were left out in favour of `nextAt`. */
  readonly missedSince?: number | undefined;
  /** The id of the job that wakes a worker by `nextAt`. Undefined if the schedule is paused or has ended. */
  readonly timer?: string | undefined;
  readonly isPaused?: true | undefined;
  readonly resumedAt?: number | undefined;
  readonly last?: StoredOutcome | undefined;
  /** The latest time that started something, unless that is `last`. */
  readonly started?: StoredOutcome | undefined;
  /** From `values.encodeText`. */
  readonly error?: string | undefined;
}

/** The id of the run or job of one time. It makes a repeated start harmless. */
export const startedIdOf = (schedule: string, scheduledAt: number): string =>
  `${schedule}@${new Date(scheduledAt).toISOString()}`;

export const lastStarted = ({ last, started }: ScheduleRecord): StoredOutcome | undefined =>
  last?.outcome === 'started' ? last : started;

/** Changes the records of one coordinator's schedules. */
export class ScheduleRules {
  readonly #context: Context<unknown>;
  /** Many schedules usually share a few expressions, which are slow to parse and to evaluate. */
  readonly #calendars = new LruMap<Calendar>(CALENDARS_MAX);

  constructor(context: Context<unknown>) {
    this.#context = context;
  }

  calendarOf(times: ScheduleOptions): Calendar {
    const key = JSON.stringify([times.cron, times.timeZone, times.everyMs]);
    const calendar = this.#calendars.get(key) ?? parseCalendar(times, this.#context.warnings);
    this.#calendars.set(key, calendar);
    return calendar;
  }

  /** The time that follows `nextAt`. */
  following({ definition, nextAt, nextLocal, since }: ScheduleRecord): number | undefined {
    const calendar = this.calendarOf(definition);
    return nextAt === undefined
      ? undefined
      : calendar.next(Math.max(since, passedLocally(calendar, nextAt, nextLocal)));
  }

  defined(record: ScheduleRecord | undefined, definition: StoredDefinition, now: number): ScheduleRecord {
    if (record !== undefined && haveSameTimes(record.definition, definition)) {
      const changed = { ...record, definition, error: undefined };
      // The timer of a failing schedule may be in a long delay.
      return record.error === undefined ? changed : this.withNewTimer(changed);
    }
    const since = Math.max(now, record?.last?.scheduledAt ?? now);
    const changed = { ...record, format: FORMAT, definition, since, error: undefined };
    // A time that has come is still owed, and a worker may be starting it.
    const isOwed = record?.nextAt !== undefined && record.nextAt <= now && record.isPaused !== true;
    if (isOwed) return this.withNewTimer({ ...changed, nextLocal: undefined });
    return this.withNewTimer(this.movedTo(changed, this.calendarOf(definition).next(since)));
  }

  withPause(record: ScheduleRecord, isPaused: boolean, now: number): ScheduleRecord {
    if (isPaused) return { ...record, isPaused, timer: undefined, error: undefined };
    return record.isPaused ? this.withNewTimer({ ...record, isPaused: undefined, resumedAt: now }) : record;
  }

  withNewTimer(record: ScheduleRecord): ScheduleRecord {
    const isActive = record.nextAt !== undefined && record.isPaused !== true;
    return { ...record, timer: isActive ? randomId(this.#context.env) : undefined };
  }

  movedTo(record: ScheduleRecord, nextAt: number | undefined, missedSince?: number): ScheduleRecord {
    if (nextAt === undefined) return { ...record, nextAt, nextLocal: undefined, missedSince, timer: undefined };
    return { ...record, nextAt, nextLocal: this.calendarOf(record.definition).zone?.localOf(nextAt), missedSince };
  }

  /** Records what became of a time. The schedule may have been changed since that was decided. */
  handled(record: ScheduleRecord, last: StoredOutcome): ScheduleRecord {
    const known = record.last?.scheduledAt ?? Number.NEGATIVE_INFINITY;
    const isCorrection = known === last.scheduledAt && last.outcome === 'started' && record.last?.outcome !== 'started';
    const isNext = record.nextAt === last.scheduledAt;
    if (!isNext && !isCorrection && known >= last.scheduledAt) return record;
    const noted = { ...record, last, started: last.outcome === 'started' ? undefined : lastStarted(record) };
    return isNext ? this.movedTo({ ...noted, error: undefined }, this.following(record)) : noted;
  }
}

const haveSameTimes = (a: ScheduleOptions, b: ScheduleOptions): boolean =>
  a.cron === b.cron && a.everyMs === b.everyMs && (a.timeZone ?? 'UTC') === (b.timeZone ?? 'UTC');

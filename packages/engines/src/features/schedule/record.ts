/**
 * The stored record of a schedule, and the pure functions that change it. The property names are part of the stored
 * format. Times are milliseconds since the Unix epoch. See docs/internals/queues.md#schedules.
 */
import { LruMap } from '@quorate/patterns/resilience';
import type { Context } from '../../runtime/context.ts';
import { randomId } from '../../runtime/random-id.ts';
import { type Calendar, parseCalendar, type ScheduleOptions } from '../calendar/calendar.ts';
import { type MissedRunPolicy, passedLocally } from '../calendar/missed.ts';
import type { ScheduleDefinition, ScheduleOutcome } from './options.ts';

/** A worker leaves a schedule with a later format to a newer release. */
export const FORMAT = 2;
const CALENDARS_MAX = 256;

export interface StoredDefinition extends Omit<ScheduleDefinition, 'input'> {
  /** From `values.encode`. */
  readonly input?: string | undefined;
  /** That of the call of `put()`, from `WorkHooks.capture`. */
  readonly context?: string | undefined;
  readonly missed: MissedRunPolicy;
  readonly overlap: 'skip' | 'allow';
}

export interface StoredOutcome {
  readonly scheduledAt: number;
  readonly at: number;
  readonly outcome: ScheduleOutcome['outcome'];
  readonly missedSince?: number | undefined;
}

/** The times that a schedule had from `since` until it was changed. */
export interface FormerTimes extends ScheduleOptions {
  readonly since: number;
  readonly until: number;
}

export interface ScheduleRecord {
  readonly format: number;
  readonly definition: StoredDefinition;
  /** When its times were last changed. Earlier times of its calendar do not count. */
  readonly since: number;
  /** Oldest first. They are kept until their times have been handled. Missing in the first format. */
  readonly former?: readonly FormerTimes[] | undefined;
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
  /** Set while the latest run or job has held up its successors for too long. */
  readonly isHeldUp?: true | undefined;
  /** From `values.encodeText`. */
  readonly error?: string | undefined;
}

/** The id of the run or job of one time. It makes a repeated start harmless. */
export const startedIdOf = (schedule: string, scheduledAt: number): string =>
  `${schedule}@${new Date(scheduledAt).toISOString()}`;

/** The inverse of `startedIdOf`. The application may have chosen such an id too, so check it against the record. */
export function scheduleOfStarted(id: string): { readonly schedule: string; readonly scheduledAt: number } | undefined {
  const [, schedule, time] = /^(.{1,256})@(\d{4}-[\d:.T-]+Z)$/s.exec(id) ?? [];
  return schedule === undefined ? undefined : { schedule, scheduledAt: Date.parse(time!) };
}

export const lastStarted = ({ last, started }: ScheduleRecord): StoredOutcome | undefined =>
  last?.outcome === 'started' ? last : started;

/** Says why a schedule is held up, or returns undefined if it is not. */
export function holdUpOf(schedule: string, record: ScheduleRecord): string | undefined {
  if (record.isHeldUp !== true || record.isPaused || record.definition.overlap !== 'skip') return undefined;
  const id = startedIdOf(schedule, lastStarted(record)!.scheduledAt);
  return `its times are skipped or put off, because ${id} has not finished: redrive or cancel it, or set overlap: 'allow'`;
}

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
  following(record: ScheduleRecord): number | undefined {
    const { definition, nextAt, nextLocal } = record;
    if (nextAt === undefined) return undefined;
    return this.next(record, passedLocally(this.calendarOf(definition), nextAt, nextLocal));
  }

  /** The first time of a schedule after `time`. */
  next({ definition, since, former = [] }: ScheduleRecord, time: number): number | undefined {
    for (const times of former) {
      const next = this.calendarOf(times).next(Math.max(times.since, time));
      if (next !== undefined && next <= times.until) return next;
    }
    return this.calendarOf(definition).next(Math.max(since, time));
  }

  /** The latest time of a schedule up to `now`. */
  last({ definition, since, former = [] }: ScheduleRecord, now: number): number | undefined {
    for (const times of [...former, { ...definition, since, until: now }].reverse()) {
      const last = this.calendarOf(times).last(Math.min(now, times.until));
      if (last !== undefined && last > times.since) return last;
    }
    return undefined;
  }

  defined(record: ScheduleRecord | undefined, definition: StoredDefinition, now: number): ScheduleRecord {
    if (record !== undefined && haveSameTimes(record.definition, definition)) {
      const changed = { ...record, definition, error: undefined };
      // The timer of a failing schedule may be in a long delay.
      return record.error === undefined ? changed : this.withNewTimer(changed);
    }
    const since = Math.max(now, record?.last?.scheduledAt ?? now);
    const changed = { ...record, format: FORMAT, definition, since, error: undefined };
    // The times that have come are still owed, and a worker may be starting the first.
    if (record?.nextAt !== undefined && record.nextAt <= now) {
      const { cron, timeZone, everyMs } = record.definition;
      const isOwed = (this.last(record, since) ?? 0) > Math.max(record.since, record.nextAt);
      const times = { cron, timeZone, everyMs, since: record.since, until: since };
      const former = isOwed ? [...(record.former ?? []), times] : record.former;
      return this.withNewTimer({ ...changed, former, nextLocal: undefined });
    }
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

  movedTo(before: ScheduleRecord, nextAt: number | undefined, missedSince?: number): ScheduleRecord {
    const former = before.former?.filter(({ until }) => until > (nextAt ?? until));
    const record = { ...before, former: former?.length ? former : undefined };
    if (nextAt === undefined) return { ...record, nextAt, nextLocal: undefined, missedSince, timer: undefined };
    const zone = nextAt > record.since ? this.calendarOf(record.definition).zone : undefined;
    return { ...record, nextAt, nextLocal: zone?.localOf(nextAt), missedSince };
  }

  /** Records what became of a time. The schedule may have been changed since that was decided. */
  handled(record: ScheduleRecord, last: StoredOutcome): ScheduleRecord {
    const known = record.last?.scheduledAt ?? Number.NEGATIVE_INFINITY;
    const isCorrection = known === last.scheduledAt && last.outcome === 'started' && record.last?.outcome !== 'started';
    const isNext = record.nextAt === last.scheduledAt;
    if (!isNext && !isCorrection && known >= last.scheduledAt) return record;
    const noted =
      last.outcome === 'started'
        ? { ...record, last, started: undefined, isHeldUp: undefined }
        : { ...record, last, started: lastStarted(record) };
    return isNext ? this.movedTo({ ...noted, error: undefined }, this.following(record)) : noted;
  }
}

const haveSameTimes = (a: ScheduleOptions, b: ScheduleOptions): boolean =>
  a.cron === b.cron && a.everyMs === b.everyMs && (a.timeZone ?? 'UTC') === (b.timeZone ?? 'UTC');

/** When a job is due. All instances must come to the same times, whatever their clocks and zones: so a time zone is never that of the process. */
import { LruMap } from '@quorate/patterns/resilience';
import type { Cron } from 'croner';
import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import { checkAbove } from '../../runtime/validation/arguments.ts';
import { checkZone, Zone } from './zone.ts';

/** The schedule of a job. Set either `cron` or `everyMs`. */
export interface ScheduleOptions {
  /**
   * A cron expression: minute, hour, day of month, month and day of week, with an optional leading field for seconds.
   */
  readonly cron?: string | undefined;
  /**
   * The IANA time zone of `cron`, such as `Europe/Berlin`. Default `UTC`.
   *
   * A time that daylight saving skips runs after the gap. A time that occurs twice runs once, except in schedules that
   * run every hour or have a wildcard in the minute field, which continue through the repeated hour.
   */
  readonly timeZone?: string | undefined;
  /** An interval in milliseconds. Runs are due at its multiples since the Unix epoch. */
  readonly everyMs?: number | undefined;
}

/** In milliseconds since 1970. */
interface Times {
  /** Undefined when none comes any more. */
  next(after: number): number | undefined;
  /** The last one that is not after that. */
  last(until: number): number | undefined;
}

export interface Calendar extends Times {
  /** The same for the same schedule. */
  readonly text: string;
  /** Of a schedule of fixed times of day. Each release of Node.js has its own rules for it. */
  readonly zone?: Pick<Zone, 'localOf'>;
}

export async function calendarOf({ cron, timeZone, everyMs }: ScheduleOptions): Promise<Calendar> {
  if ((cron === undefined) === (everyMs === undefined)) throw invalid('a job needs either cron or everyMs');
  if (cron !== undefined) return cronCalendar(cron, timeZone ?? 'UTC');
  if (timeZone !== undefined) throw invalid('timeZone applies only to cron, not to everyMs');
  return everyCalendar(checkAbove('everyMs', everyMs!, 0));
}

function everyCalendar(everyMs: number): Calendar {
  /** A fraction's multiple, divided by it, may be a little less or more than it was multiplied with. */
  const countUntil = (time: number): number => {
    const count = Math.round(time / everyMs);
    return count * everyMs > time ? count - 1 : count;
  };
  return {
    text: `every ${everyMs} ms`,
    next: (after) => (countUntil(after) + 1) * everyMs,
    last: (until) => countUntil(until) * everyMs,
  };
}

const ISO_DATE = /^\d{4}-\d\d-\d\d[T ][\d:.]+(?:Z|[+-][\d:]+)?$/;

/** No job keeps one: each takes 80 KB. */
const lately = new LruMap<Cron>(128);

/** Nobody else loads the library. */
async function cronCalendar(cron: string, timeZone: string): Promise<Calendar> {
  if (typeof cron !== 'string') throw invalid(`cron must be a string such as '0 3 * * *', not ${shown(cron)}`);
  // Of Quartz, which counts the days of the week from 1: its numbers would mean other days here.
  if (cron.includes('?'))
    throw invalid(
      `cron must not contain "?": use "*" instead, write weekdays by name or with Sunday as 0, and omit the year of AWS expressions, because the first of six fields is the second: ${cron}`,
    );
  // The library would take it for a date.
  if (cron.includes(':') && cron.includes('*'))
    throw invalid(`cron must be an expression such as '30 6 * * *' for 6:30, not ${shown(cron)}`);
  checkZone(timeZone);
  const library = await import('croner');
  const zone = new Zone(timeZone);
  const domAndDow = needsBothDays(cron);
  const read = (pattern: string, timezone: string): Cron => {
    const key = `${timezone} ${pattern}`;
    const options = { timezone, paused: true, fixedTimeRule: 'no-wildcard', domAndDow } as const;
    const made = lately.get(key) ?? new library.Cron(withOneSunday(pattern), options);
    lately.set(key, made);
    return made;
  };
  const timesOf = ({ pattern, isWrittenOut }: Pattern): Times => {
    const times = timesIn(() => read(pattern, timeZone));
    const local = timesIn(() => read(pattern, 'UTC'));
    return isWrittenOut ? withSkipped(times, local, zone) : times;
  };
  try {
    read(cron, timeZone).nextRun(new Date(0));
  } catch (error) {
    throw invalid(`cron must be an expression such as '0 3 * * *', not ${shown(cron)}: ${(error as Error).message}`);
  }
  if (cron.includes(':') && !ISO_DATE.test(cron.trim()))
    process.emitWarning(`the date '${cron}' is ambiguous: use the form 2027-05-01T03:00`, { code: 'QUORATE_JOB' });
  const patterns = patternsOf(cron);
  const all = patterns.map(timesOf);
  const hasFixedTimes = patterns.every(({ isWrittenOut }) => isWrittenOut) || /:|@(?!hourly)/i.test(cron);
  const calendar: Calendar = {
    text: `${cron} ${timeZone}`,
    ...(hasFixedTimes && timeZone !== 'UTC' && { zone }),
    ...remembering({
      next: (after) => least(all.map((times) => times.next(after))),
      last: (until) => greatest(all.map((times) => times.last(until))),
    }),
  };
  if (calendar.next(0) === undefined) throw invalid(`cron '${cron}' never matches any date`);
  return calendar;
}

/** No refusal: a program whose date has passed must still start. */
export function warnIfOver(job: string, calendar: Calendar, now: number): void {
  if (calendar.next(now) !== undefined) return;
  globalThis.process?.emitWarning?.(`job ${job} will not run: all times of ${calendar.text} are in the past`, {
    code: 'QUORATE_JOB',
  });
}

/** A job asks for the same few times again and again, most often when it is due, and the library takes long for each. */
function remembering(times: Times): Times {
  let gaps: readonly { readonly after: number; readonly next: number }[] = [];
  const around = (time: number) => gaps.find(({ after, next }) => after <= time && time < next);
  return {
    next(after) {
      const gap = around(after);
      const next = gap?.next ?? times.next(after);
      if (gap === undefined && next !== undefined) gaps = [{ after, next }, ...gaps.slice(0, 2)];
      return next;
    },
    last(until) {
      const after = around(until)?.after;
      return gaps.some(({ next }) => next === after) ? after : times.last(until);
    },
  };
}

const timesIn = (cron: () => Cron): Times => ({
  next: (after) => cron().nextRun(new Date(after))?.getTime(),
  last: (until) =>
    cron()
      .previousRuns(1, new Date(until + 1))[0]
      ?.getTime(),
});

/**
 * What is skipped in spring comes after the gap, but the library leaves it out when another day has begun by then, as in Greenland, where the clocks are set from 23:00 to
 * midnight. `local` has the same times in UTC, so all of them.
 */
const withSkipped = (times: Times, local: Times, zone: Zone): Times => ({
  next(after) {
    const next = times.next(after);
    const end = next === undefined ? Number.POSITIVE_INFINITY : zone.localOf(next);
    for (let at = local.next(zone.localOf(after)); at !== undefined && at < end; at = local.next(at)) {
      const afterGap = zone.skips(at);
      if (afterGap !== undefined) return afterGap;
    }
    return next;
  },
  last(until) {
    const last = times.last(until);
    const end = last === undefined ? Number.NEGATIVE_INFINITY : zone.localOf(last);
    for (let at = local.last(zone.localOf(until)); at !== undefined && at > end; at = local.last(at - 1)) {
      const afterGap = zone.skips(at);
      if (afterGap !== undefined) return afterGap;
    }
    return last;
  },
});

interface Pattern {
  readonly pattern: string;
  /** Nothing of its time of day is `*` or a step. */
  readonly isWrittenOut: boolean;
}

/**
 * When the clocks are set, the library goes by how a pattern is written: with `*` or a step in its hours or minutes, what is skipped is left out, and what comes twice is
 * done twice. That is right for what comes every hour. Of other patterns the times are written out, so that no day is without them; and those of several times an hour
 * stand beside that as they are, so that they go on while an hour is repeated.
 */
function patternsOf(cron: string): readonly Pattern[] {
  const fields = cron.trim().split(/\s+/);
  const asItIs = { pattern: cron, isWrittenOut: false };
  // A name as @daily, or a date.
  if (fields.length < 5) return [asItIs];
  const hour = fields.length === 5 ? 1 : 2;
  if (valuesOf(fields[hour]!, 24).length === 24) return [{ ...asItIs, pattern: fields.with(hour, '*').join(' ') }];
  const writtenOut = fields.map((field, i) => (i > hour ? field : valuesOf(field, i === hour ? 24 : 60).join(',')));
  const isFrequent = fields[hour - 1]!.includes('*');
  const all = { pattern: writtenOut.join(' '), isWrittenOut: true };
  return isFrequent ? [asItIs, all] : [all];
}

/** In a crontab the day of the month or that of the week is enough, unless one of them begins with `*`: so `0 9 1-7 * *\/7` is the first Sunday of a month. */
function needsBothDays(cron: string): boolean {
  const fields = cron.trim().split(/\s+/);
  const day = fields.length === 5 ? 2 : 3;
  return [fields[day], fields[day + 2]].some((field) => field?.startsWith('*'));
}

/** The library takes a `sun` that ends a range for 7, so that `0-sun` would be all days. */
const withOneSunday = (pattern: string): string => pattern.replace(/\b0+-sun\b/gi, '0-0');

/** Of a field that the library has found valid. */
function valuesOf(field: string, size: number): readonly number[] {
  const values = new Set<number>();
  for (const part of field.split(',')) {
    const [range = '', step = '1'] = part.split('/');
    const [first = 0, last = first] = range === '*' ? [0, size - 1] : range.split('-').map(Number);
    for (let value = first; value <= last; value += Number(step)) values.add(value);
  }
  return [...values];
}

const known = (times: readonly (number | undefined)[]): number[] => times.filter((time) => time !== undefined);
const least = (times: readonly (number | undefined)[]): number | undefined => known(times).toSorted((a, b) => a - b)[0];
const greatest = (times: readonly (number | undefined)[]): number | undefined =>
  known(times).toSorted((a, b) => b - a)[0];

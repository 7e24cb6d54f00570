/**
 * Computes the times at which a job is due. All instances must agree on them, so the time zone of the process is never
 * used.
 */
import { LruMap } from '@quorate/patterns/resilience';
import { Cron } from 'croner';
import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import { stateOf } from '../../runtime/process/shared-state.ts';
import { checkAbove } from '../../runtime/validation/arguments.ts';
import type { Warnings } from '../../runtime/warnings.ts';
import { standardForm } from './spellings.ts';
import { checkZone, Zone } from './zone.ts';

/** The schedule of a job. Set either `cron` or `everyMs`. */
export interface ScheduleOptions {
  /**
   * A cron expression: minute, hour, day of month, month and day of week, with an optional leading field for seconds.
   *
   * `5/15` starts at 5 and counts in steps of 15. Ranges may wrap around, as in `FRI-MON` or `22-2`, and names may be
   * written out. `?` stands for any day. With `?`, write weekdays by name, because Quartz numbers them differently.
   */
  readonly cron?: string | undefined;
  /**
   * The IANA time zone of `cron`, such as `Europe/Berlin`. Default `UTC`.
   *
   * A time that daylight saving skips runs after the gap. A time that occurs twice runs once, except in schedules that
   * run every hour or have a wildcard in the minute field, which continue through the repeated hour. The rules of
   * time zones come from the version of Node.js.
   */
  readonly timeZone?: string | undefined;
  /** An interval in milliseconds. Runs are due at its multiples since the Unix epoch, so weekly ones on Thursdays. */
  readonly everyMs?: number | undefined;
}

/** Times are milliseconds since the Unix epoch. */
interface Times {
  /** The first scheduled time after `after`. Undefined if the schedule has ended. */
  next(after: number): number | undefined;
  /** The last scheduled time at or before `until`. */
  last(until: number): number | undefined;
}

export interface Calendar extends Times {
  /** Identifies the schedule in the job's record. */
  readonly text: string;
  /**
   * Set for a schedule with fixed local times. Instances on different Node.js versions may have different zone rules.
   */
  readonly zone?: Pick<Zone, 'localOf'>;
}

/** Validates a schedule. `warnings` receives doubts about its meaning. */
export async function calendarOf(options: ScheduleOptions, warnings?: Warnings): Promise<Calendar> {
  return parseCalendar(options, warnings);
}

/** Like `calendarOf`, for callers that cannot await. */
export function parseCalendar({ cron, timeZone, everyMs }: ScheduleOptions, warnings?: Warnings): Calendar {
  if ((cron === undefined) === (everyMs === undefined)) throw invalid('a cron job needs either cron or everyMs');
  if (cron !== undefined) return cronCalendar(cron, timeZone ?? 'UTC', warnings);
  if (timeZone !== undefined) throw invalid('timeZone applies only to cron, not to everyMs');
  return everyCalendar(checkAbove('everyMs', everyMs!, 0));
}

/** The inverse of `Calendar.text`. */
export function scheduleOf(text: string): ScheduleOptions {
  const everyMs = /^every (\S+) ms$/.exec(text)?.[1];
  if (everyMs !== undefined) return { everyMs: Number(everyMs) };
  const space = text.lastIndexOf(' ');
  return { cron: text.slice(0, space), timeZone: text.slice(space + 1) };
}

function everyCalendar(everyMs: number): Calendar {
  /** Rounds first, because dividing a multiple of a fractional interval does not always return the exact count. */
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

/** A process-wide cache of parsed expressions. Each takes 80 KB, so jobs do not keep their own. */
class ParsedExpressions extends LruMap<Cron> {
  constructor() {
    super(128);
  }
}

function cronCalendar(typed: string, timeZone: string, warnings: Warnings | undefined): Calendar {
  if (typeof typed !== 'string') throw invalid(`cron must be a string such as '0 3 * * *', not ${shown(typed)}`);
  const cron = standardForm(typed);
  // The library would parse it as a date.
  if (cron.includes(':') && cron.includes('*'))
    throw invalid(`cron must be an expression such as '30 6 * * *' for 6:30, not ${shown(cron)}`);
  checkZone(timeZone, warnings);
  const zone = new Zone(timeZone);
  const cache = stateOf(globalThis, ParsedExpressions);
  const domAndDow = needsBothDays(cron);
  const read = (pattern: string, timezone: string): Cron => {
    const key = `${timezone} ${pattern}`;
    const options = { timezone, paused: true, fixedTimeRule: 'no-wildcard', domAndDow } as const;
    const parsed = cache.get(key) ?? new Cron(withOneSunday(pattern), options);
    cache.set(key, parsed);
    return parsed;
  };
  const timesOf = ({ pattern, isExpanded }: Pattern): Times => {
    const times = timesIn(() => read(pattern, timeZone));
    const local = timesIn(() => read(pattern, 'UTC'));
    return isExpanded ? withSkipped(times, local, zone) : times;
  };
  try {
    read(cron, timeZone).nextRun(new Date(0));
  } catch (error) {
    throw invalid(`cron must be an expression such as '0 3 * * *', not ${shown(typed)}: ${(error as Error).message}`);
  }
  if (cron.includes(':') && !ISO_DATE.test(cron.trim()))
    warnings?.emit('QUORATE_JOB', `the date '${cron}' is ambiguous: use the form 2027-05-01T03:00`);
  const patterns = patternsOf(cron);
  const all = patterns.map(timesOf);
  const hasFixedTimes = patterns.every(({ isExpanded }) => isExpanded) || /:|@(?!hourly)/i.test(cron);
  const calendar: Calendar = {
    text: `${typed} ${timeZone}`,
    ...(hasFixedTimes && timeZone !== 'UTC' && { zone }),
    ...cached({
      next: (after) => earliest(all.map((times) => times.next(after))),
      last: (until) => latest(all.map((times) => times.last(until))),
    }),
  };
  if (calendar.next(0) === undefined) throw invalid(`cron '${typed}' never matches any date`);
  return calendar;
}

/** Caches the last few results. The library is slow, and a job asks for the same times repeatedly when it is due. */
function cached(times: Times): Times {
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
 * Adds the times that daylight saving skips, at the end of the gap. The library omits them if the gap ends on the next
 * day, as in Greenland, where clocks jump from 23:00 to midnight. `local` is the same pattern in UTC, which skips
 * nothing.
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
  /** Its time fields are explicit lists, without `*` or steps. */
  readonly isExpanded: boolean;
}

/**
 * Rewrites an expression so that it behaves as documented when the clocks change.
 *
 * If the hour or minute field has a `*` or a step, the library omits skipped times and runs repeated times twice. That
 * suits hourly schedules. Other schedules are expanded into explicit lists, so that no day is left out. One that runs
 * several times an hour also keeps its original form, so that it continues through a repeated hour.
 */
function patternsOf(cron: string): readonly Pattern[] {
  const fields = cron.trim().split(/\s+/);
  const original = { pattern: cron, isExpanded: false };
  // A nickname such as @daily, or a date.
  if (fields.length < 5) return [original];
  const hour = fields.length === 5 ? 1 : 2;
  if (valuesOf(fields[hour]!, 24).length === 24) return [{ ...original, pattern: fields.with(hour, '*').join(' ') }];
  const expanded = fields.map((field, i) => (i > hour ? field : valuesOf(field, i === hour ? 24 : 60).join(',')));
  const isFrequent = fields[hour - 1]!.includes('*');
  const all = { pattern: expanded.join(' '), isExpanded: true };
  return isFrequent ? [original, all] : [all];
}

/**
 * In crontab, a day matches if either day field does, unless one of them starts with `*`. So `0 9 1-7 * *\/7` is the
 * first Sunday of the month.
 */
function needsBothDays(cron: string): boolean {
  const fields = cron.trim().split(/\s+/);
  const day = fields.length === 5 ? 2 : 3;
  return [fields[day], fields[day + 2]].some((field) => field?.startsWith('*'));
}

/** The library reads `sun` at the end of a range as 7, which would make `0-sun` every day. */
const withOneSunday = (pattern: string): string => pattern.replace(/\b0+-sun\b/gi, '0-0');

/** Expands a field that the library has already validated. */
function valuesOf(field: string, size: number): readonly number[] {
  const values = new Set<number>();
  for (const part of field.split(',')) {
    const [range = '', step = '1'] = part.split('/');
    const [first = 0, last = first] = range === '*' ? [0, size - 1] : range.split('-').map(Number);
    for (let value = first; value <= last; value += Number(step)) values.add(value);
  }
  return [...values];
}

const defined = (times: readonly (number | undefined)[]): number[] => times.filter((time) => time !== undefined);
const earliest = (times: readonly (number | undefined)[]): number | undefined =>
  defined(times).toSorted((a, b) => a - b)[0];
const latest = (times: readonly (number | undefined)[]): number | undefined =>
  defined(times).toSorted((a, b) => b - a)[0];

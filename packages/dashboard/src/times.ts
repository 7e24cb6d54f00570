/** Parses a time as people type it. The page and the server share it, so they accept the same forms. */
import { parseDuration } from '@quorate/env';

export const TIME_EXAMPLES = '16:40, 1h, yesterday 9:00 or 2030-01-31 9:00';

export interface ParsedTime {
  readonly at: Date;
  /** What the result depends on besides the text: the current time, or also this process's time zone. */
  readonly dependsOn: 'nothing' | 'now' | 'zone';
}

const DAY = /(?:(?<year>\d{4})[-/](?<month>\d\d?)[-/](?<day>\d\d?)|(?<word>today|yesterday))/;
const CLOCK = /(?<hour>\d\d?)(?::(?<minute>\d\d)(?::(?<second>\d\d)(?<fraction>\.\d{1,9})?)?)? ?(?<half>am|pm)?/;
const ZONE = /(?<zone>z|(?:utc|gmt)? ?(?<sign>[+-])(?<hours>\d\d?)(?::?(?<minutes>[0-5]\d))?|utc|gmt)/;
const TIME = new RegExp(`^(?:${DAY.source}(?:t|,? |$))?(?:${CLOCK.source})?(?: ?${ZONE.source})?$`);
const LONG_UNIT =
  /(?<=\d) ?(s(?:ec(?:ond)?s?)?|m(?:in(?:ute)?s?)?|h(?:(?:ou)?rs?)?|d(?:ays?)?|w(?:eeks?)?)(?![a-z]) ?/g;
/** A hundred years. */
const AGE_MAX_MS = 3_155_760_000_000;

/** Parses an age such as `1h30m`, `-5m`, `2 days ago` or `last hour`. */
function ageOf(text: string): number | undefined {
  if (text === 'now') return 0;
  const short = text
    .replace(/^(?:the )?(?:last|past) (?=\d)|^-| ago$/g, '')
    .replace(/^(?:(?:the )?(?:last|past)|an?) (?=[a-z])/, '1')
    .replace(LONG_UNIT, (_, unit: string) => unit[0]!);
  const ms = parseDuration(short.replace(/[\d.]+w/, (weeks) => `${7 * Number.parseFloat(weeks)}d`));
  // A bare number is a position in a stream.
  return short === '0' || ms === undefined || ms > AGE_MAX_MS ? undefined : ms;
}

type Parts = Readonly<Record<string, string | undefined>>;

/** Returns the hour, minute, second and millisecond, or undefined if they are not a time of day. */
function clockOf({
  hour,
  minute,
  second = '0',
  fraction = '.',
  half,
}: Parts): [number, number, number, number] | undefined {
  if (hour === undefined) return [0, 0, 0, 0];
  const isValid =
    half === undefined ? minute !== undefined && Number(hour) < 24 : Number(hour) >= 1 && Number(hour) <= 12;
  if (!isValid || Number(minute ?? 0) > 59 || Number(second) > 59) return undefined;
  const hours = half === undefined ? Number(hour) : (Number(hour) % 12) + (half === 'pm' ? 12 : 0);
  return [hours, Number(minute ?? 0), Number(second), Number(fraction.padEnd(4, '0').slice(1, 4))];
}

/** Returns the year, the month from 0 and the day, or undefined for a day such as February 30. */
function dayOf(
  { year, month, day, word }: Parts,
  now: Date,
  offsetMs: number | undefined,
): [number, number, number] | undefined {
  if (year === undefined) {
    const today = new Date(Number(now) + (offsetMs ?? -60_000 * now.getTimezoneOffset()));
    return [today.getUTCFullYear(), today.getUTCMonth(), today.getUTCDate() - Number(word === 'yesterday')];
  }
  const parts: [number, number, number] = [Number(year), Number(month) - 1, Number(day)];
  const date = new Date(Date.UTC(...parts));
  return date.getUTCFullYear() === parts[0] && date.getUTCMonth() === parts[1] ? parts : undefined;
}

/**
 * Accepts an age, a day, a time of day, or a day with a time. Without a day it is today, and without an offset from UTC
 * it is local time. Returns undefined for anything else, also for `01/02/2030`, whose order is ambiguous.
 */
export function parseTime(typed: string, now: Date): ParsedTime | undefined {
  const text = typed.trim().toLowerCase().replace(/\s+/g, ' ');
  const ageMs = ageOf(text);
  if (ageMs !== undefined) return { at: new Date(Number(now) - ageMs), dependsOn: 'now' };
  const parts: Parts = TIME.exec(text)?.groups ?? {};
  const { year, word, hour, zone, sign = '+', hours = '0', minutes = '0' } = parts;
  if ((year ?? word ?? hour) === undefined || Number(hours) > 14) return undefined;
  const offsetMs = zone === undefined ? undefined : Number(`${sign}60000`) * (60 * Number(hours) + Number(minutes));
  const [day, clock] = [dayOf(parts, now, offsetMs), clockOf(parts)];
  if (day === undefined || clock === undefined) return undefined;
  if (offsetMs === undefined) return { at: new Date(...day, ...clock), dependsOn: 'zone' };
  return { at: new Date(Date.UTC(...day, ...clock) - offsetMs), dependsOn: year === undefined ? 'now' : 'nothing' };
}

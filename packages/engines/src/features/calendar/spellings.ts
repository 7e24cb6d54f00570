/** Rewrites the cron dialects that people type into the form that the library reads, where they have one meaning. */
import { invalid } from '../../runtime/errors/engine-error.ts';

interface Field {
  readonly first: number;
  readonly last: number;
  /** The names of its values, from `first`. */
  readonly names?: readonly string[];
}

const SIXTY: Field = { first: 0, last: 59 };
const HOUR: Field = { first: 0, last: 23 };
const DAY: Field = { first: 1, last: 31 };
const MONTH: Field = {
  first: 1,
  last: 12,
  names: 'JANUARY FEBRUARY MARCH APRIL MAY JUNE JULY AUGUST SEPTEMBER OCTOBER NOVEMBER DECEMBER'.split(' '),
};
const WEEKDAY: Field = {
  first: 0,
  last: 6,
  names: 'SUNDAY MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY'.split(' '),
};
const FIELDS: readonly Field[] = [SIXTY, SIXTY, HOUR, DAY, MONTH, WEEKDAY];

/** Throws for a form that dialects read differently. What it does not recognise is left for the library to refuse. */
export function standardForm(cron: string): string {
  const texts = cron
    .replace(/[\u2010-\u2014]/g, '-')
    .replace(/\s*([,-])\s*/g, '$1')
    .trim()
    .split(/\s+/);
  // A nickname such as @daily, or a date.
  if (texts.length < 5 || cron.includes(':')) return cron;
  const fields = FIELDS.slice(texts.length === 5 ? 1 : 0);
  if (cron.includes('?')) checkQuestionMarks(cron, texts, fields);
  return texts.map((text, index) => fieldOf(text === '?' ? '*' : text, fields[index])).join(' ');
}

function checkQuestionMarks(cron: string, texts: readonly string[], fields: readonly Field[]): void {
  const isDayField = (index: number): boolean => fields[index] === DAY || fields[index] === WEEKDAY;
  if (texts.some((text, index) => text.includes('?') && !(text === '?' && isDayField(index))))
    throw invalid(
      `cron may have "?" only as the day of the month or of the week. Omit the year of an AWS expression, because the first of six fields is the second: ${cron}`,
    );
  if (/(^|[,-])\d/.test(texts[fields.indexOf(WEEKDAY)]!))
    throw invalid(
      `cron with "?" must write weekdays by name, because Sunday is 1 in Quartz and AWS, but 0 elsewhere: ${cron}`,
    );
}

function fieldOf(text: string, field: Field | undefined): string {
  if (field === undefined) return text;
  const abbreviated = text.replace(/[a-z]{4,}/gi, (word) =>
    field.names?.some((name) => name.startsWith(word.toUpperCase())) ? word.slice(0, 3) : word,
  );
  return abbreviated
    .split(',')
    .map((part) => partOf(part, field))
    .join(',');
}

function partOf(part: string, field: Field): string {
  if (/^\/\d+$/.test(part)) return `*${part}`;
  const [, start, end, step] = /^(\w+)(?:-(\w+))?(?:\/(\d+))?$/.exec(part) ?? [];
  const from = valueOf(start, field);
  if (from === undefined) return part;
  if (end === undefined) return step === undefined ? part : fromStart(part, from, Number(step), field);
  const to = valueOf(end, field);
  // The library reads SUN at the end of a range as 7.
  if (to === undefined || to >= from || (field === WEEKDAY && /^sun$/i.test(end) && from < 7)) return part;
  return wrapped(part, from, to, Number(step ?? 1), field);
}

function valueOf(text: string | undefined, field: Field): number | undefined {
  const index = field.names?.findIndex((name) => name.slice(0, 3) === text?.toUpperCase()) ?? -1;
  if (index >= 0) return field.first + index;
  const value = /^\d+$/.test(text ?? '') ? Number(text) : Number.NaN;
  return value >= field.first && value <= (field === WEEKDAY ? 7 : field.last) ? value : undefined;
}

/** Rewrites `5/15`, which counts up to the end of the field. */
function fromStart(part: string, from: number, step: number, field: Field): string {
  if (field === WEEKDAY && from > 0 && (7 - from) % step === 0)
    throw invalid(`the weekdays ${part} include Sunday in some cron dialects and not in others: list the days`);
  // The wildcard keeps a frequent job running through a repeated hour. In a day field it would change which days match.
  return from === 0 && field !== WEEKDAY ? `*/${step}` : `${from}-${field.last}/${step}`;
}

/** Lists the values of a range such as `FRI-MON`, which continues at the start of the field. */
function wrapped(part: string, from: number, to: number, step: number, field: Field): string {
  if (step === 0) return part;
  if (field === DAY && step > 1) throw invalid(`the days ${part} depend on the length of the month: list the days`);
  const size = field.last - field.first + 1;
  const values: number[] = [];
  for (let value = from; value <= to + size; value += step) values.push(value > field.last ? value - size : value);
  return values.join(',');
}

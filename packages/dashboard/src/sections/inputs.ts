/** Parses what users enter and select. */
import { parseExactJson } from '@quorate/env/node';
import { HttpError, required } from '../section.ts';
import type { Params } from '../views.ts';

export const SELECTED_MAX = 1000;
const TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(:\d\d(?:\.\d{1,3})?)? ?(Z|[+-]\d\d:\d\d)$/;

/** A time must have a zone, because that of the server may differ from the user's. */
export function timeIn(text: string): Date {
  const [, day, minute, second = ':00', zone] = TIME.exec(text.trim()) ?? [];
  const time = new Date(`${day}T${minute}${second}${zone}`);
  // `Date` turns the 31st of February into a day of March.
  if (!Number.isNaN(Number(time)) && new Date(`${day}T00:00Z`).toISOString().startsWith(day!)) return time;
  throw new HttpError(400, `${text} is not a valid time with a zone, such as 2030-01-31 12:00+01:00.`);
}

export function integerIn(params: Params, name: string, min: number = 0): number {
  const text = required(params, name).trim();
  if (/^\d{1,15}$/.test(text) && Number(text) >= min) return Number(text);
  throw new HttpError(400, `The ${name} must be an integer from ${min}, not ${text}.`);
}

export function oneOf<T extends string>(params: Params, name: string, choices: readonly T[], fallback?: T): T {
  const text = params[name] ?? fallback ?? required(params, name);
  const choice = choices.find((each) => each === text);
  if (choice === undefined) throw new HttpError(400, `The ${name} must be one of ${choices.join(', ')}, not ${text}.`);
  return choice;
}

export function jsonIn(text: string): unknown {
  try {
    return parseExactJson(text);
  } catch (error) {
    if (!(error instanceof SyntaxError))
      throw new HttpError(400, `The value was not sent, because ${(error as Error).message}.`);
    throw new HttpError(400, 'The value must be JSON, such as {"amount": 20} or "text".');
  }
}

export interface SelectedRow {
  readonly id: string;
  readonly seen: string;
}

/** Returns the checked rows of a table. */
export function selectedIn(params: Params): readonly SelectedRow[] {
  const rows = jsonIn(required(params, 'rows'));
  const isRow = (row: Partial<SelectedRow> | null): boolean =>
    typeof row?.id === 'string' && typeof row.seen === 'string';
  if (Array.isArray(rows) && rows.length <= SELECTED_MAX && rows.every(isRow)) return rows;
  throw new HttpError(400, `The parameter rows must be a JSON array of up to ${SELECTED_MAX} rows.`);
}

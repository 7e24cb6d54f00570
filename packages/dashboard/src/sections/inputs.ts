/** Parses what users enter and select. */
import { checkName } from '@quorate/engines/internal';
import { parseExactJson } from '@quorate/env/node';
import { HttpError, InputError, required } from '../section.ts';
import { parseTime, TIME_EXAMPLES } from '../times.ts';
import type { Params } from '../views.ts';

export const SELECTED_MAX = 1000;

/** A time must not depend on the zone, because that of the server may differ from the user's. The page adds its own. */
export function timeIn(params: Params, name: string, expected: string = 'a time'): Date {
  const text = required(params, name);
  const time = parseTime(text, new Date());
  if (time === undefined) throw new InputError(name, `Enter ${expected} such as ${TIME_EXAMPLES}.`);
  if (time.dependsOn === 'zone') throw new InputError(name, `Submit ${text} again to add your time zone.`);
  return time.at;
}

/** Returns an id, a key or a tag that the backend accepts. */
export function nameIn(params: Params, name: string): string {
  const text = required(params, name);
  try {
    return checkName(text, 'This');
  } catch (error) {
    throw new InputError(name, `${(error as Error).message}.`);
  }
}

export function integerIn(params: Params, name: string, min: number = 0): number {
  const text = required(params, name).trim();
  if (/^\d{1,15}$/.test(text) && Number(text) >= min) return Number(text);
  throw new InputError(name, `The ${name} must be an integer from ${min}, not ${text}.`);
}

export function oneOf<T extends string>(params: Params, name: string, choices: readonly T[], fallback?: T): T {
  const text = params[name] ?? fallback ?? required(params, name);
  const choice = choices.find((each) => each === text);
  if (choice === undefined)
    throw new InputError(name, `The ${name} must be one of ${choices.join(', ')}, not ${text}.`);
  return choice;
}

export function jsonIn(params: Params, name: string): unknown {
  const text = required(params, name);
  try {
    return parseExactJson(text);
  } catch (error) {
    if (!(error instanceof SyntaxError))
      throw new InputError(name, `The value was not sent, because ${(error as Error).message}.`);
    throw new InputError(name, 'The value must be JSON, such as {"amount": 20} or "text".');
  }
}

export interface SelectedRow {
  readonly id: string;
  readonly seen: string;
}

/** Returns the checked rows of a table. */
export function selectedIn(params: Params): readonly SelectedRow[] {
  const rows = jsonIn(params, 'rows');
  const isRow = (row: Partial<SelectedRow> | null): boolean =>
    typeof row?.id === 'string' && typeof row.seen === 'string';
  if (Array.isArray(rows) && rows.length <= SELECTED_MAX && rows.every(isRow)) return rows;
  throw new HttpError(400, `The parameter rows must be a JSON array of up to ${SELECTED_MAX} rows.`);
}

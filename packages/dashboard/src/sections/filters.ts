import { InputError } from '../section.ts';
import type { Fact, Field, Params } from '../views.ts';
import { timeIn } from './inputs.ts';

/** The clocks of the browser and the server may differ by this much. */
const SKEW_MS = 60_000;

export const FINISH_FILTERS: readonly Field[] = [
  { name: 'finishedSince', label: 'Finished from', isTime: true },
  { name: 'finishedUntil', label: 'Finished before', isTime: true },
];

/** The conditions that have no input among the filters of a table. */
const OTHER_CONDITIONS: readonly Field[] = [
  { name: 'search', label: 'Search' },
  { name: 'error', label: 'Error group' },
];

export const hasFinishFilter = (params: Params): boolean => FINISH_FILTERS.some(({ name }) => params[name]);

/** Returns the times in two parameters, and refuses a period in which nothing can be. */
export function timeRangeIn(params: Params, start: string, end: string): [Date | undefined, Date | undefined] {
  const [since, until] = [start, end].map((name) => (params[name] ? timeIn(params, name) : undefined));
  if (since !== undefined && until !== undefined && since >= until)
    throw new InputError(end, 'The period must end after it begins.');
  if (Number(since) > Date.now() + SKEW_MS)
    throw new InputError(start, 'This time is in the future. For the day before, put yesterday before the time.');
  return [since, until];
}

export function finishFilterIn(params: Params): { readonly finishedSince?: Date; readonly finishedUntil?: Date } {
  const [finishedSince, finishedUntil] = timeRangeIn(params, 'finishedSince', 'finishedUntil');
  return { ...(finishedSince && { finishedSince }), ...(finishedUntil && { finishedUntil }) };
}

const appliedIn = (filters: readonly Field[], params: Params): Field[] =>
  [...filters, ...OTHER_CONDITIONS].filter(({ name }) => params[name]);

/** Returns only the parameters that narrow a list. Its tiles and its actions keep them. */
export const conditionsIn = (filters: readonly Field[], params: Params): Params =>
  Object.fromEntries(appliedIn(filters, params).map(({ name }) => [name, params[name]!]));

export const conditionFacts = (filters: readonly Field[], params: Params): Fact[] =>
  appliedIn(filters, params).map(({ name, label }) => [label, params[name]!]);

/** The inputs that select jobs or runs by the time at which they finished. */
import type { QueueListFilter } from '@quorate/engines';
import type { Field, Params } from '../views.ts';
import { timeIn } from './inputs.ts';

export const FINISH_FILTERS: readonly Field[] = [
  { name: 'finishedSince', label: 'Finished from', isTime: true },
  { name: 'finishedUntil', label: 'Finished before', isTime: true },
];

export const hasFinishFilter = (params: Params): boolean => FINISH_FILTERS.some(({ name }) => params[name]);

export const finishFilterIn = (params: Params): Pick<QueueListFilter, 'finishedSince' | 'finishedUntil'> =>
  Object.fromEntries(FINISH_FILTERS.flatMap(({ name }) => (params[name] ? [[name, timeIn(params, name)]] : [])));

/** The conditions that select runs, as parameters of a view or an action. */

import type { WorkflowRunFilter } from '@quorate/engines';
import { definedOnly } from '@quorate/patterns/base';
import type { Fact, Field, Params } from '../../views.ts';
import { FINISH_FILTERS, finishFilterIn } from '../finish-filter.ts';
import { nameIn, timeIn } from '../inputs.ts';

export const FILTERS: readonly Field[] = [
  { name: 'id', label: 'Id starts with' },
  { name: 'tag', label: 'Tag' },
  { name: 'key', label: 'Key' },
  { name: 'since', label: 'Started from', isTime: true },
  { name: 'until', label: 'Started before', isTime: true },
  ...FINISH_FILTERS,
];

/** Returns only the parameters that are conditions. */
export const conditionsIn = (params: Params): Params =>
  Object.fromEntries(FILTERS.flatMap(({ name }) => (params[name] ? [[name, params[name]]] : [])));

export const conditionFacts = (params: Params): Fact[] =>
  FILTERS.flatMap(({ name, label }): Fact[] => (params[name] ? [[label, params[name]]] : []));

export function filterIn(params: Params): Omit<WorkflowRunFilter, 'state'> {
  const optional = <T>(parse: (params: Params, name: string) => T, name: string): T | undefined =>
    params[name] ? parse(params, name) : undefined;
  return definedOnly({
    ...finishFilterIn(params),
    idPrefix: optional(nameIn, 'id'),
    tag: optional(nameIn, 'tag'),
    key: optional(nameIn, 'key'),
    since: optional(timeIn, 'since'),
    until: optional(timeIn, 'until'),
  });
}

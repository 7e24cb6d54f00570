/** The conditions that select runs. The list, its tiles and its actions all apply them from here. */

import type { WorkflowFindOptions, WorkflowRunFilter, WorkflowRunSummary, WorkflowRuns } from '@quorate/engines';
import { toJsonText } from '@quorate/engines/internal';
import { definedOnly } from '@quorate/patterns/base';
import type { Field, Params } from '../../views.ts';
import { FINISH_FILTERS, finishFilterIn, timeRangeIn } from '../filters.ts';
import { nameIn } from '../inputs.ts';
import { matches, SEARCH_MS_MAX } from '../paging.ts';

export const SEARCH_BATCH = 200;

export const FILTERS: readonly Field[] = [
  { name: 'id', label: 'Id starts with' },
  { name: 'tag', label: 'Tag' },
  { name: 'key', label: 'Key' },
  { name: 'since', label: 'Started from', isTime: true },
  { name: 'until', label: 'Started before', isTime: true },
  ...FINISH_FILTERS,
];

/** Returns the conditions that `find()` applies, which are all but the search. */
export function filterIn(params: Params): Omit<WorkflowRunFilter, 'state' | 'until'> & { readonly until?: Date } {
  const optional = (name: string): string | undefined => (params[name] ? nameIn(params, name) : undefined);
  const [since, until] = timeRangeIn(params, 'since', 'until');
  return definedOnly({
    ...finishFilterIn(params),
    idPrefix: optional('id'),
    tag: optional('tag'),
    key: optional('key'),
    errorGroup: params['error'] || undefined,
    since,
    until,
  });
}

export const matchesSearch = (params: Params, { id, input, error, retrying }: WorkflowRunSummary): boolean =>
  params['search'] === undefined || matches(params, [id, error ?? retrying?.message, toJsonText(input)]);

/** Reads runs until the time is up or `enough` match the search. `next` continues from there. */
export async function searchRuns(
  workflow: WorkflowRuns,
  options: WorkflowFindOptions,
  params: Params,
  enough: number,
): Promise<{
  readonly runs: readonly WorkflowRunSummary[];
  readonly searched: number;
  readonly next: string | undefined;
}> {
  const deadline = performance.now() + SEARCH_MS_MAX;
  const runs: WorkflowRunSummary[] = [];
  let searched = 0;
  let next = options.cursor;
  do {
    const page = await workflow.find({ ...options, cursor: next, limit: SEARCH_BATCH });
    searched += page.runs.length;
    runs.push(...page.runs.filter((run) => matchesSearch(params, run)));
    next = page.next;
  } while (next !== undefined && runs.length < enough && performance.now() < deadline);
  return { runs, searched, next };
}

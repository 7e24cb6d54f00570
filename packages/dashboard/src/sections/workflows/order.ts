/** The orders of a list of runs. */
import type { WorkflowFindOptions, WorkflowRunState } from '@quorate/engines';
import type { Params } from '../../views.ts';
import { hasFinishFilter } from '../filters.ts';
import { isActive } from './states.ts';

interface Sort extends Pick<WorkflowFindOptions, 'orderBy' | 'reverse'> {
  readonly id: string;
  readonly label: string;
}

const BY_START: readonly Sort[] = [
  { id: 'started', label: 'Latest start first' },
  { id: 'first-started', label: 'Earliest start first', reverse: true },
];
const BY_END: readonly Sort[] = [
  { id: 'finished', label: 'Latest end first', orderBy: 'finished' },
  { id: 'first-finished', label: 'Earliest end first', orderBy: 'finished', reverse: true },
];

/**
 * The first is the default. The order of the ends leaves out unfinished runs, so only a list without any offers it.
 * Otherwise an action on the whole list would change runs that it does not show.
 */
export function sortsFor(state: WorkflowRunState | undefined, params: Params): readonly Sort[] {
  if (hasFinishFilter(params)) return [...BY_END, ...BY_START];
  return state === undefined || isActive(state) ? BY_START : [...BY_START, ...BY_END];
}

export function orderIn(state: WorkflowRunState | undefined, params: Params): Omit<Sort, 'id' | 'label'> {
  const sorts = sortsFor(state, params);
  const { orderBy, reverse } = sorts.find(({ id }) => id === params['sort']) ?? sorts[0]!;
  return { orderBy, reverse };
}

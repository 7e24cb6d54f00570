import type { WorkflowRunState, WorkflowRunSummary } from '@quorate/engines';
import type { Badge } from '../../views.ts';
import { badge } from '../values.ts';

export const TITLE = 'Workflows';
/** Counting takes time in proportion to the result, so it stops here. */
export const COUNT_MAX = 10_000;

export const STATES: Readonly<Record<WorkflowRunState, Badge>> = {
  queued: badge('Queued', 'neutral'),
  running: badge('Running', 'neutral'),
  waiting: badge('Waiting', 'neutral'),
  stuck: badge('Stuck', 'bad'),
  completed: badge('Completed', 'good'),
  failed: badge('Failed', 'bad'),
  cancelled: badge('Cancelled', 'warning'),
  terminated: badge('Terminated', 'warning'),
};

export const badgeOf = ({ state, retrying }: Pick<WorkflowRunSummary, 'state' | 'retrying'>): Badge =>
  state === 'waiting' && retrying !== undefined ? badge('Retrying', 'warning') : STATES[state];

export const STATE_NAMES = Object.keys(STATES) as readonly WorkflowRunState[];

export const isActive = (state: WorkflowRunState): boolean =>
  state === 'queued' || state === 'running' || state === 'waiting';

export const isFinished = (state: WorkflowRunState): boolean => !isActive(state) && state !== 'stuck';

/**
 * Changes if the run finishes again or is replaced. An active run changes between its three states all the time, which
 * makes no difference to any action.
 */
export const seenOf = ({ state, startedAt, finishedAt }: WorkflowRunSummary): string =>
  [isActive(state) ? 'active' : state, Number(startedAt), Number(finishedAt ?? 0)].join('.');

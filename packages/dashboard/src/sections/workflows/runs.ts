/** The runs that an action applies to. */
import type { QueueJobState, WorkflowRunState, WorkflowRunSummary, WorkflowRuns } from '@quorate/engines';
import { attach, JOB_STATES, jobIdOfRun, queueOfWorkflow, type Seen, SeenRuns } from '@quorate/engines/internal';
import { required, type Shared } from '../../section.ts';
import type { Params } from '../../views.ts';
import type { Item, Items } from '../bulk.ts';
import { oneOf } from '../inputs.ts';
import { filterIn, matchesSearch, SEARCH_BATCH } from './filter.ts';
import { isActive, STATE_NAMES, seenOf } from './states.ts';

const PAGE_RUNS = 1000;
const ACTIVE: readonly QueueJobState[] = ['waiting', 'delayed', 'running'];
const ANY_STATE: readonly QueueJobState[] = [...ACTIVE, 'dead', 'completed', 'cancelled'];

export const workflowOf = (shared: Shared, params: Params): WorkflowRuns =>
  shared.admin.workflow(required(params, 'workflow'));

/** Returns the workflow, for changes that the store makes only to the runs that `seen` selects. */
export const seenRuns = (shared: Shared, params: Params, seen: Seen): SeenRuns =>
  new SeenRuns(attach(shared, 'dashboard'), required(params, 'workflow'), seen);

/** The states of the job of a run that is still as it was shown. */
export function jobStatesOf(state: WorkflowRunState): readonly QueueJobState[] {
  return isActive(state) ? ACTIVE : [JOB_STATES[state]];
}

export const stateIn = (params: Params): WorkflowRunState | undefined =>
  params['state'] === undefined ? undefined : oneOf(params, 'state', STATE_NAMES);

export interface Run extends Item {
  readonly state: WorkflowRunState;
}

const itemOf = ({ name }: WorkflowRuns, run: WorkflowRunSummary): Run => ({
  id: run.id,
  storedId: jobIdOfRun(name, run.id),
  state: run.state,
  jobStates: jobStatesOf(run.state),
  addedAt: run.startedAt,
  finishedAt: run.finishedAt,
  seen: seenOf(run),
});

export const RUNS: Items<Run> = {
  noun: 'run',
  async get(shared, params, id) {
    const workflow = workflowOf(shared, params);
    const run = await workflow.get(id);
    return run && itemOf(workflow, run);
  },
  statesIn: (params) => (params['state'] === undefined ? ANY_STATE : jobStatesOf(stateIn(params)!)),
  async *list(shared, params, asOfMs, isOldestFirst) {
    const workflow = workflowOf(shared, params);
    const [filter, state] = [filterIn(params), stateIn(params)];
    const options = {
      ...filter,
      ...(state && { state }),
      ...(params['search'] === undefined ? { limit: PAGE_RUNS, valueMaxBytes: 0 } : { limit: SEARCH_BATCH }),
      until: new Date(Math.min(asOfMs + 1, filter.until?.getTime() ?? Infinity)),
      reverse: isOldestFirst,
    };
    let cursor: string | undefined;
    do {
      const { runs, next } = await workflow.find({ ...options, cursor });
      const listed = runs.filter((run) => Number(run.finishedAt ?? 0) <= asOfMs && matchesSearch(params, run));
      yield listed.map((run) => itemOf(workflow, run));
      cursor = next;
    } while (cursor !== undefined);
  },
};

/** Says why a run that has just become due does not continue, if that is known. */
export async function obstacleOf(shared: Shared, params: Params): Promise<string> {
  const queue = shared.queue(queueOfWorkflow(required(params, 'workflow')));
  try {
    if ((await queue.counts({ limit: 1 })).isPaused)
      return ' The workflow is paused, so nothing runs until you resume it.';
    return (await queue.workers()).length === 0 ? ' No worker of this workflow has reported, so nothing may run.' : '';
  } catch {
    // The action itself has succeeded.
    return '';
  }
}

import type { WorkflowRunInfo, WorkflowRuns } from '@quorate/engines';
import { queueOfWorkflow } from '@quorate/engines/internal';
import { ALL_FORMS, changedSince, conflict, expectSeen, required, type SectionAction } from '../../section.ts';
import type { Params } from '../../views.ts';
import { itemAction } from '../bulk.ts';
import { jsonIn } from '../inputs.ts';
import { setPaused } from '../queues/actions.ts';
import { counted } from '../values.ts';
import { redrive, rewind } from './redrive.ts';
import { obstacleOf, RUNS, seenRuns, workflowOf } from './runs.ts';
import { sendSignal } from './signal.ts';
import { isFinished, seenOf } from './states.ts';

/** A stuck run is redriven for its cancellation. The report says whether the first of them get stuck again. */
const WATCHED_MAX = 10;
const WATCH_MS = 3000;

async function seenRun(workflow: WorkflowRuns, params: Params): Promise<WorkflowRunInfo> {
  const run = await workflow.get(required(params, 'run'));
  expectSeen(params, run && seenOf(run), 'The run');
  return run!;
}

async function stuckAgain(workflow: WorkflowRuns, params: Params): Promise<string> {
  const watched = params['stuck'] === undefined ? [] : [jsonIn(params, 'stuck')].flat().slice(0, WATCHED_MAX);
  const outcomes = await Promise.allSettled(watched.map((id) => workflow.result(String(id), { waitMaxMs: WATCH_MS })));
  const stuck = watched.filter((_, at) => Object(Object(outcomes[at]).reason).reason === 'run-stuck');
  if (stuck.length === 0) return '';
  return ` Stuck again, before the compensations could run: ${stuck.join(', ')}. Fix the cause and redrive, or terminate.`;
}

export const ACTIONS: Readonly<Record<string, SectionAction>> = {
  redrive,
  rewind,
  cancel: itemAction(RUNS, {
    forms: ALL_FORMS,
    verb: 'cancels',
    appliesTo: ({ state }) => !isFinished(state),
    async explain(_shared, _params, runs) {
      const stuck = runs.filter(({ state }) => state === 'stuck').map(({ id }) => id);
      if (stuck.length === 0) return {};
      const effect = 'A stuck run is redriven for that, and stays stuck if the cause is still there.';
      return {
        facts: [[counted(stuck.length, 'stuck run'), effect]],
        params: { stuck: JSON.stringify(stuck.slice(0, WATCHED_MAX)) },
      };
    },
    // The batch selects the runs, but `cancelAll()` refuses an empty filter.
    change: (shared, params, batch) => seenRuns(shared, params, batch).cancelAll({ since: new Date(0) }),
    report: async (runs, shared, params) =>
      `Asked ${runs} to stop.${await stuckAgain(workflowOf(shared, params), params)}${await obstacleOf(shared, params)}`,
  }),
  delete: itemAction(RUNS, {
    forms: ALL_FORMS,
    verb: 'deletes',
    appliesTo: ({ state }) => isFinished(state),
    async change(shared, params, batch) {
      const counts = await Array.fromAsync(seenRuns(shared, params, batch).deleteAll({})).catch((error: unknown) => {
        throw Object(error).reason === 'run-unfinished'
          ? conflict(`Deleting has stopped: ${Object(error).message}.`)
          : error;
      });
      return counts.reduce((sum, count) => sum + count, 0);
    },
    report: (runs) => `Deleted ${runs}.`,
  }),
  terminate: {
    async run(shared, params) {
      const workflow = workflowOf(shared, params);
      if (!(await workflow.terminate((await seenRun(workflow, params)).id))) throw changedSince('The run', true);
      return 'Terminated the run.';
    },
  },
  'give-up': {
    async run(shared, params) {
      const workflow = workflowOf(shared, params);
      const { id, state } = await seenRun(workflow, params);
      if (state !== 'failed' || !(await workflow.cancel(id)))
        throw conflict('No signal with startWith waits for the next run, so nothing was done.');
      return `Gave up the run, and started the next one.${await obstacleOf(shared, params)}`;
    },
  },
  signal: {
    async run(shared, params) {
      const workflow = workflowOf(shared, params);
      await seenRun(workflow, params);
      const { message, isPending } = await sendSignal(shared, workflow, params);
      return isPending ? message + (await obstacleOf(shared, params)) : message;
    },
  },
  resume: {
    async run(shared, params) {
      const { name } = workflowOf(shared, params);
      await setPaused(shared.queue(queueOfWorkflow(name)), false, name);
      return `Resumed ${name}.`;
    },
  },
};

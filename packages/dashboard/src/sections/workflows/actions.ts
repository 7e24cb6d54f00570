import type {
  WorkflowRedriveOptions,
  WorkflowRunFilter,
  WorkflowRunInfo,
  WorkflowRunState,
  WorkflowRuns,
  WorkflowStepInfo,
} from '@quorate/engines';
import { queueOfWorkflow } from '@quorate/engines/internal';
import { changedSince, conflict, expectSeen, required, type Section, type Shared } from '../../section.ts';
import type { Params, Preview } from '../../views.ts';
import { changePages, changeSelected } from '../bulk.ts';
import { integerIn, jsonIn, oneOf } from '../inputs.ts';
import { setPaused } from '../queues/actions.ts';
import { counted } from '../values.ts';
import { filterIn } from './filter.ts';
import { COUNT_MAX, isFinished, STATE_NAMES, seenOf } from './states.ts';

const DELETE_PAGE_RUNS = 100;

export const workflowOf = (shared: Shared, params: Params): WorkflowRuns =>
  shared.admin.workflow(required(params, 'workflow'));

/** The calls that a run can be rewound to, in their order. */
export const rewindable = ({ steps }: WorkflowRunInfo): WorkflowStepInfo[] =>
  steps.filter(({ type, isSuperseded }) => type !== 'compensation' && isSuperseded !== true);

/** Names a call as `fromStep` does, also if others have its name. */
export const labelOf = ({ name, occurrence }: WorkflowStepInfo): string => `${name}#${occurrence}`;

async function seenRun(workflow: WorkflowRuns, params: Params): Promise<WorkflowRunInfo> {
  const run = await workflow.get(required(params, 'run'));
  expectSeen(params, run && seenOf(run), 'The run');
  return run!;
}

/** Says why a run that has just become due does not continue, if that is known. */
async function obstacleOf(shared: Shared, { name }: WorkflowRuns): Promise<string> {
  const queue = shared.queue(queueOfWorkflow(name));
  try {
    if ((await queue.counts({ limit: 1 })).isPaused)
      return ' The workflow is paused, so nothing runs until you resume it.';
    return (await queue.workers()).length === 0 ? ' No worker of this workflow has reported, so nothing may run.' : '';
  } catch {
    // The action itself has succeeded.
    return '';
  }
}

async function cancel(workflow: WorkflowRuns, id: string): Promise<boolean> {
  try {
    return await workflow.cancel(id);
  } catch (error) {
    if (Object(error).reason !== 'run-stuck') throw error;
    throw conflict(
      `${id} is stuck again, so its compensations have not run. Fix the cause and redrive it, or terminate it.`,
    );
  }
}

/** The choices of a dialog. An empty field leaves one open. */
const choicesIn = (params: Params): Pick<WorkflowRedriveOptions, 'afterUndone' | 'calls'> => ({
  afterUndone: params['afterUndone'] ? oneOf(params, 'afterUndone', ['keep', 'repeat'] as const) : undefined,
  calls: params['calls'] ? oneOf(params, 'calls', ['failed'] as const) : undefined,
});

/** Turns a refusal into a conflict, which the page shows and which does not stop the other selected runs. */
function refused(error: unknown): never {
  throw Object(error).code === 'refused' && ['redrive-undecided', 'run-stuck'].includes(Object(error).reason)
    ? conflict(`The ${(error as Error).message}.`)
    : error;
}

async function previewRedrive(shared: Shared, params: Params): Promise<Preview> {
  const workflow = workflowOf(shared, params);
  const { id, state } = await seenRun(workflow, params);
  const plan = await workflow.redrivePlan(id, { state, fromStep: params['step'], ...choicesIn(params) });
  if (plan === undefined) throw changedSince('The run', true);
  if (plan.refusal !== undefined) throw conflict(`The ${plan.refusal}.`);
  return { message: plan.summary };
}

/** Each returns false if the run has left its state since it was read. */
const RUN_ACTIONS = {
  redrive: (workflow, { id, state }, params) => workflow.redrive(id, { state, ...choicesIn(params) }).catch(refused),
  cancel: (workflow, { id }) => cancel(workflow, id),
  terminate: (workflow, { id }) => workflow.terminate(id),
  delete: async (workflow, { id, state }) => isFinished(state) && workflow.delete(id),
} satisfies Record<string, (workflow: WorkflowRuns, run: WorkflowRunInfo, params: Params) => Promise<boolean>>;

const onRun =
  (name: keyof typeof RUN_ACTIONS, done: string, needsWorker: boolean) =>
  async (shared: Shared, params: Params): Promise<string> => {
    const workflow = workflowOf(shared, params);
    if (!(await RUN_ACTIONS[name](workflow, await seenRun(workflow, params), params)))
      throw changedSince('The run', true);
    return needsWorker ? done + (await obstacleOf(shared, workflow)) : done;
  };

/** The runs of the list that had been started when the page showed it, at the time `at`. */
function seenFilter(params: Params): WorkflowRunFilter {
  const filter = filterIn(params);
  const untilMs = Math.min(integerIn(params, 'at') + 1, filter.until?.getTime() ?? Number.POSITIVE_INFINITY);
  return { ...filter, until: new Date(untilMs) };
}

async function countMatching(workflow: WorkflowRuns, params: Params): Promise<number> {
  const counts = await workflow.counts({ ...seenFilter(params), limit: COUNT_MAX + 1 });
  const states = params['state'] === undefined ? STATE_NAMES.filter((state) => !isFinished(state)) : [stateIn(params)];
  return states.reduce((sum, state) => sum + counts[state], 0);
}

const stateIn = (params: Params): WorkflowRunState => oneOf(params, 'state', STATE_NAMES);

const previewAll = (verb: string) => async (shared: Shared, params: Params) => {
  const count = await countMatching(workflowOf(shared, params), params);
  if (count === 0) throw conflict('No run matches any longer.');
  const runs = count > COUNT_MAX ? `over ${counted(COUNT_MAX, 'run')}` : counted(count, 'run');
  return { message: `This ${verb} ${runs}.`, params: { seen: String(count) } };
};

/** Refuses if more runs match than the dialog has said. */
async function confirmedFilter(workflow: WorkflowRuns, params: Params): Promise<WorkflowRunFilter> {
  const count = await countMatching(workflow, params);
  if (count === 0 || count > integerIn(params, 'seen')) throw changedSince('The number of these runs', true);
  return { ...seenFilter(params), ...(params['state'] !== undefined && { state: stateIn(params) }) };
}

export const PREVIEWS: NonNullable<Section['previews']> = {
  'redrive-all': previewAll('continues'),
  'cancel-all': previewAll('cancels'),
  'delete-all': previewAll('deletes'),
  redrive: previewRedrive,
  rewind: previewRedrive,
};

export const ACTIONS: NonNullable<Section['actions']> = {
  redrive: onRun('redrive', 'The run will continue.', true),
  cancel: onRun('cancel', 'Asked the run to stop. A worker runs its compensations.', true),
  terminate: onRun('terminate', 'Terminated the run.', false),
  delete: onRun('delete', 'Deleted the run and its children.', false),
  async rewind(shared, params) {
    const workflow = workflowOf(shared, params);
    const { id, state } = await seenRun(workflow, params);
    const fromStep = required(params, 'step');
    if (!(await workflow.redrive(id, { state, fromStep, ...choicesIn(params) }).catch(refused)))
      throw changedSince('The run', true);
    return `The run will continue from ${fromStep.replace(/#1$/, '')}.${await obstacleOf(shared, workflow)}`;
  },
  async signal(shared, params) {
    const workflow = workflowOf(shared, params);
    const run = required(params, 'run');
    const name = required(params, 'signal').trim();
    const value = jsonIn(required(params, 'value'));
    await workflow.signal(run, name, value).catch((error: unknown) => {
      if (Object(error).reason !== 'codec-required') throw error;
      throw conflict(
        'This dashboard lacks the codec of the application, so it cannot encode the value. Send true, or send the signal from your application.',
      );
    });
    return `Sent ${name}.`;
  },
  async selection(shared, params) {
    const workflow = workflowOf(shared, params);
    const change = RUN_ACTIONS[oneOf(params, 'each', ['redrive', 'cancel', 'delete'])];
    return changeSelected(params, 'run', async ({ id, seen }) => {
      const run = await workflow.get(id);
      return run !== undefined && seenOf(run) === seen && change(workflow, run, params);
    });
  },
  async 'redrive-all'(shared, params) {
    const workflow = workflowOf(shared, params);
    let skipped = 0;
    const onSkipped = (): void => void skipped++;
    const count = await workflow.redriveAll(await confirmedFilter(workflow, params), { onSkipped });
    const rest = skipped === 0 ? '' : ` Skipped ${counted(skipped, 'run')}, whose redrive needs a decision of its own.`;
    return `${counted(count, 'run')} will continue.${rest}${await obstacleOf(shared, workflow)}`;
  },
  async 'cancel-all'(shared, params) {
    const workflow = workflowOf(shared, params);
    const count = await workflow.cancelAll(await confirmedFilter(workflow, params));
    return `Asked ${counted(count, 'run')} to stop.${await obstacleOf(shared, workflow)}`;
  },
  async 'delete-all'(shared, params) {
    const workflow = workflowOf(shared, params);
    oneOf(params, 'state', STATE_NAMES.filter(isFinished));
    const filter = await confirmedFilter(workflow, params);
    return changePages<string>('Deleted', 'run', async (cursor) => {
      const { runs, next } = await workflow.find({ ...filter, cursor, limit: DELETE_PAGE_RUNS, valueMaxBytes: 0 });
      let changed = 0;
      for (const { id } of runs) if (await workflow.delete(id)) changed++;
      return { changed, next };
    });
  },
  async resume(shared, params) {
    const { name } = workflowOf(shared, params);
    await setPaused(shared.queue(queueOfWorkflow(name)), false, name);
    return `Resumed ${name}.`;
  },
};

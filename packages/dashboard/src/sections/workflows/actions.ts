import type {
  QueueJobState,
  WorkflowRedriveOptions,
  WorkflowRunFilter,
  WorkflowRunInfo,
  WorkflowRunState,
  WorkflowRunSummary,
  WorkflowRuns,
  WorkflowStepInfo,
} from '@quorate/engines';
import { attach, JOB_STATES, queueOfWorkflow, type Seen, SeenRuns } from '@quorate/engines/internal';
import { changedSince, conflict, expectSeen, required, type Section, type Shared } from '../../section.ts';
import type { Fact, Params, Preview } from '../../views.ts';
import { changePages, changeSelected, confirmedIn, listedIn, noneLeft, previewList } from '../bulk.ts';
import { integerIn, oneOf, selectedIn } from '../inputs.ts';
import { setPaused } from '../queues/actions.ts';
import { counted } from '../values.ts';
import { filterIn } from './filter.ts';
import { sendSignal } from './signal.ts';
import { isActive, isFinished, STATE_NAMES, seenOf } from './states.ts';

/** A plan reads the run's journal, so a dialog shows those of only this many runs. */
const PLANS_MAX = 25;
const ACTIVE: readonly QueueJobState[] = ['waiting', 'delayed', 'running'];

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

/** The states of the job of a run that is still as it was shown. Without a state, those of any unfinished run. */
function jobStatesOf(state: WorkflowRunState | undefined): readonly QueueJobState[] {
  if (state === undefined) return [...ACTIVE, 'dead'];
  return isActive(state) ? ACTIVE : [JOB_STATES[state]];
}

const runsOf = (shared: Shared, params: Params, seen: Seen): SeenRuns =>
  new SeenRuns(attach(shared, 'dashboard'), required(params, 'workflow'), seen);

/** Returns the workflow, for changes that the store makes only if a run is still as it was read. */
function unchanged(shared: Shared, params: Params, { state, startedAt, finishedAt }: WorkflowRunSummary): SeenRuns {
  const times = { addedUntilMs: Number(startedAt), finishedUntilMs: finishedAt?.getTime() };
  return runsOf(shared, params, { condition: { states: jobStatesOf(state), ...times } });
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

/** Shows the plans of the first runs. Runs with the same plan share a row. */
async function plansOf(workflow: WorkflowRuns, runs: readonly Pick<WorkflowRunSummary, 'id'>[]): Promise<Fact[]> {
  const byPlan = new Map<string, string[]>();
  // One at a time, because the pool is the application's.
  for (const { id } of runs.slice(0, PLANS_MAX)) {
    const plan = await workflow.redrivePlan(id);
    const text =
      plan?.refusal === undefined ? plan?.summary : 'Left out, because its redrive needs a decision of its own.';
    if (text !== undefined) byPlan.set(text, [...(byPlan.get(text) ?? []), id]);
  }
  const facts = Array.from(
    byPlan,
    ([text, ids]): Fact => [ids.length === 1 ? ids[0]! : counted(ids.length, 'run'), text],
  );
  return runs.length > PLANS_MAX ? [...facts, ['The others', `Only the plans of ${PLANS_MAX} runs were read.`]] : facts;
}

async function previewSelected(shared: Shared, params: Params): Promise<Preview> {
  oneOf(params, 'each', ['redrive']);
  const runs = selectedIn(params).filter(({ seen }) => /^(stuck|failed)\./.test(seen));
  if (runs.length === 0) throw conflict('None of the selected runs is stuck or has failed.');
  return {
    message: `This continues ${counted(runs.length, 'run')}.`,
    facts: await plansOf(workflowOf(shared, params), runs),
  };
}

/** Each returns false if the run has left its state since it was read. */
const RUN_ACTIONS = {
  redrive: (workflow, { id, state }, params) => workflow.redrive(id, { state, ...choicesIn(params) }).catch(refused),
  cancel: (workflow, { id }) => cancel(workflow, id),
  delete: async (workflow, { id, state }) => isFinished(state) && workflow.delete(id),
} satisfies Record<string, (workflow: WorkflowRuns, run: WorkflowRunInfo, params: Params) => Promise<boolean>>;

const onRun =
  (name: keyof typeof RUN_ACTIONS, done: string, needsWorker: boolean) =>
  async (shared: Shared, params: Params): Promise<string> => {
    const workflow = workflowOf(shared, params);
    const run = await seenRun(workflow, params);
    if (!(await RUN_ACTIONS[name](unchanged(shared, params, run), run, params))) throw changedSince('The run', true);
    return needsWorker ? done + (await obstacleOf(shared, workflow)) : done;
  };

const stateIn = (params: Params): WorkflowRunState | undefined =>
  params['state'] === undefined ? undefined : oneOf(params, 'state', STATE_NAMES);

/** The filter of the list, without the runs that were started after the page read it. */
function listFilter(params: Params): WorkflowRunFilter {
  const [filter, state] = [filterIn(params), stateIn(params)];
  const untilMs = Math.min(integerIn(params, 'asOf') + 1, filter.until?.getTime() ?? Number.POSITIVE_INFINITY);
  return { ...filter, ...(state && { state }), until: new Date(untilMs) };
}

const previewAll = (verb: string) => async (shared: Shared, params: Params) => {
  const states = jobStatesOf(stateIn(params));
  return previewList(verb, 'run', states, runsOf(shared, params, listedIn(params, states)).ids(listFilter(params)));
};

const confirmedRuns = (shared: Shared, params: Params): SeenRuns =>
  runsOf(shared, params, confirmedIn(params, jobStatesOf(stateIn(params))));

export const PREVIEWS: NonNullable<Section['previews']> = {
  async 'redrive-all'(shared, params) {
    const preview = await previewAll('continues')(shared, params);
    const workflow = workflowOf(shared, params);
    const filter = listFilter(params);
    const untilMs = Math.min(integerIn(params, 'asOf') + 1, filter.finishedUntil?.getTime() ?? Infinity);
    const { runs } = await workflow.find({
      ...filter,
      finishedUntil: new Date(untilMs),
      limit: PLANS_MAX + 1,
      valueMaxBytes: 0,
    });
    return { ...preview, facts: await plansOf(workflow, runs) };
  },
  'cancel-all': previewAll('cancels'),
  'delete-all': previewAll('deletes'),
  redrive: previewRedrive,
  rewind: previewRedrive,
  selection: previewSelected,
};

export const ACTIONS: NonNullable<Section['actions']> = {
  redrive: onRun('redrive', 'The run will continue.', true),
  cancel: onRun('cancel', 'Asked the run to stop. A worker runs its compensations.', true),
  async terminate(shared, params) {
    const workflow = workflowOf(shared, params);
    if (!(await workflow.terminate((await seenRun(workflow, params)).id))) throw changedSince('The run', true);
    return 'Terminated the run.';
  },
  delete: onRun('delete', 'Deleted the run and its children.', false),
  async rewind(shared, params) {
    const workflow = workflowOf(shared, params);
    const run = await seenRun(workflow, params);
    const fromStep = required(params, 'step');
    const options = { state: run.state, fromStep, ...choicesIn(params) };
    if (!(await unchanged(shared, params, run).redrive(run.id, options).catch(refused)))
      throw changedSince('The run', true);
    return `The run will continue from ${fromStep.replace(/#1$/, '')}.${await obstacleOf(shared, workflow)}`;
  },
  async signal(shared, params) {
    const workflow = workflowOf(shared, params);
    await seenRun(workflow, params);
    const { message, isPending } = await sendSignal(shared, workflow, params);
    return isPending ? message + (await obstacleOf(shared, workflow)) : message;
  },
  async selection(shared, params) {
    const workflow = workflowOf(shared, params);
    const change = RUN_ACTIONS[oneOf(params, 'each', ['redrive', 'cancel', 'delete'])];
    return changeSelected(params, 'run', async ({ id, seen }) => {
      const run = await workflow.get(id);
      return run !== undefined && seenOf(run) === seen && change(unchanged(shared, params, run), run, params);
    });
  },
  async 'redrive-all'(shared, params) {
    oneOf(params, 'state', ['stuck', 'failed']);
    const runs = confirmedRuns(shared, params);
    let skipped = 0;
    const onSkipped = (): void => void skipped++;
    const count = await runs.redriveAll(listFilter(params), { onSkipped });
    if (count + skipped === 0) throw noneLeft('run');
    const rest = skipped === 0 ? '' : ` Skipped ${counted(skipped, 'run')}, whose redrive needs a decision of its own.`;
    return `${counted(count, 'run')} will continue.${rest}${await obstacleOf(shared, runs)}`;
  },
  async 'cancel-all'(shared, params) {
    const runs = confirmedRuns(shared, params);
    const count = await runs.cancelAll(listFilter(params));
    if (count === 0) throw noneLeft('run');
    return `Asked ${counted(count, 'run')} to stop.${await obstacleOf(shared, runs)}`;
  },
  async 'delete-all'(shared, params) {
    oneOf(params, 'state', STATE_NAMES.filter(isFinished));
    return changePages('Deleted', 'run', confirmedRuns(shared, params).deleteAll(listFilter(params)));
  },
  async resume(shared, params) {
    const { name } = workflowOf(shared, params);
    await setPaused(shared.queue(queueOfWorkflow(name)), false, name);
    return `Resumed ${name}.`;
  },
};

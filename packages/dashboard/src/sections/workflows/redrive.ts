/** Redrives runs. The dialog shows their plans, and asks for the choices that a plan leaves open. */
import type { WorkflowRedriveOptions, WorkflowRedrivePlan, WorkflowRunInfo, WorkflowStepInfo } from '@quorate/engines';
import {
  ALL_FORMS,
  changedSince,
  conflict,
  InputError,
  required,
  type SectionAction,
  type Shared,
} from '../../section.ts';
import type { Fact, Field, Params, Preview } from '../../views.ts';
import { itemAction } from '../bulk.ts';
import { oneOf } from '../inputs.ts';
import { counted } from '../values.ts';
import { obstacleOf, RUNS, type Run, seenRuns, workflowOf } from './runs.ts';
import { isActive } from './states.ts';

/** A plan reads the run's journal, so a dialog reads plans only for this long. */
const PLANS_MS_MAX = 5000;
const PLANS_AT_ONCE = 4;
const PLANS_SHOWN = 10;

const AFTER_UNDONE: Field = {
  name: 'afterUndone',
  label: 'Calls that may no longer hold',
  options: [
    { value: '', label: 'Ask me if there are any' },
    { value: 'keep', label: 'Keep their results' },
    { value: 'repeat', label: 'Repeat them' },
  ],
};

export const REDRIVE_FIELDS: readonly Field[] = [
  AFTER_UNDONE,
  {
    name: 'calls',
    label: 'Failures that the function has handled',
    options: [
      { value: '', label: 'Keep them' },
      { value: 'failed', label: 'Run those calls again' },
    ],
  },
  {
    name: 'outOfOrder',
    label: 'If a later run with the same key has begun',
    options: [
      { value: '', label: 'Leave this run out' },
      { value: 'true', label: 'Continue it anyway' },
    ],
  },
];

/** The choices of a dialog. An empty field leaves one open. */
const choicesIn = (params: Params): Pick<WorkflowRedriveOptions, 'afterUndone' | 'calls' | 'outOfOrder'> => ({
  afterUndone: params['afterUndone'] ? oneOf(params, 'afterUndone', ['keep', 'repeat'] as const) : undefined,
  calls: params['calls'] ? oneOf(params, 'calls', ['failed'] as const) : undefined,
  outOfOrder: params['outOfOrder'] === 'true',
});

/** The calls that a run can be rewound to, in their order. */
export const rewindable = ({ steps }: WorkflowRunInfo): WorkflowStepInfo[] =>
  steps.filter(({ type, isSuperseded }) => type !== 'compensation' && isSuperseded !== true);

/** Names a call as `fromStep` does, also if others have its name. */
export const labelOf = ({ name, occurrence }: WorkflowStepInfo): string => `${name}#${occurrence}`;

/** The library's advice names its options. These are the same choices in the words of the dialog. */
const ADVICE: readonly (readonly [RegExp, string])[] = [
  [/(Pass fromStep, or s|S)et afterUndone to 'keep'.*/, 'Choose whether to keep or to repeat these calls'],
  [/Pass fromStep, or set afterUndone.*/, 'Choose “Repeat them”, or redrive the run from a step'],
  [/'keep' delivers it again, and 'repeat' waits/, 'keeping delivers it again, and repeating waits'],
  [/with calls: 'failed'/, 'with “Run those calls again”'],
  [/\b([Pp]ass|[Ss]et) outOfOrder(: true| to true)?/, 'Choose “Continue it anyway”'],
  [/Pass fromStep/, 'Redrive the run from a step'],
];

/** Describes a plan without the id of its run, so that the runs with the same plan can share a row. */
function describe({ summary, refusal }: WorkflowRedrivePlan, workflow: string, id: string): string {
  const text = refusal?.replace(`run ${id} of workflow ${workflow}`, 'The run') ?? summary;
  const advised = ADVICE.reduce((result, [advice, words]) => result.replace(advice, words), text);
  return advised.endsWith('.') ? advised : `${advised}.`;
}

/** Returns the error for a plan that is refused. It appears beside the field that would resolve it. */
function refusalOf({ refusal = '' }: WorkflowRedrivePlan, text: string): Error {
  const field = REDRIVE_FIELDS.find(({ name }) => name !== 'calls' && refusal.includes(name));
  return field === undefined ? conflict(text) : new InputError(field.name, text);
}

async function explain(shared: Shared, params: Params, runs: readonly Run[], count: number): Promise<Partial<Preview>> {
  const workflow = workflowOf(shared, params);
  const deadline = performance.now() + PLANS_MS_MAX;
  const plans: { readonly id: string; readonly plan: WorkflowRedrivePlan; readonly text: string }[] = [];
  let read = 0;
  for (; read < runs.length && performance.now() < deadline; read = Math.min(runs.length, read + PLANS_AT_ONCE)) {
    const planOf = async ({ id, state }: Run): Promise<typeof plans> => {
      const plan = await workflow.redrivePlan(id, { state, fromStep: params['step'], ...choicesIn(params) });
      return plan === undefined ? [] : [{ id, plan, text: describe(plan, workflow.name, id) }];
    };
    plans.push(...(await Promise.all(runs.slice(read, read + PLANS_AT_ONCE).map(planOf))).flat());
  }
  const refused = plans.filter(({ plan }) => plan.refusal !== undefined);
  if (read === count && plans.length === 0) throw changedSince('The run', true);
  if (read === count && refused.length === plans.length) throw refusalOf(refused[0]!.plan, refused[0]!.text);
  const groups = Map.groupBy(plans, ({ plan, text }) => (plan.refusal === undefined ? text : `Left out. ${text}`));
  const facts = Array.from(
    groups,
    ([text, own]): Fact => [own.length === 1 ? own[0]!.id : counted(own.length, 'run'), text],
  );
  const continued = plans.length - refused.length;
  const message =
    read < count
      ? `This continues at least ${counted(continued, 'run')}. The plans of the later runs in the list were not read, and each continues unless it needs another choice.`
      : `This continues ${counted(continued, 'run')}${refused.length === 0 ? '' : `, and leaves out ${refused.length}`}.`;
  return { message, facts: facts.slice(0, PLANS_SHOWN), isWarning: refused.length > 0 };
}

export const redrive: SectionAction = itemAction(RUNS, {
  forms: ALL_FORMS,
  verb: 'continues',
  appliesTo: ({ state }) => state === 'stuck' || state === 'failed',
  isOldestFirst: true,
  explain,
  async change(shared, params, batch) {
    const runs = seenRuns(shared, params, batch);
    // The dialog has listed the runs that are left out.
    const options = { ...choicesIn(params), onSkipped() {} };
    // A stuck run holds its key, so the failed runs of that key are older.
    return (await runs.redriveAll({ state: 'failed' }, options)) + (await runs.redriveAll({ state: 'stuck' }, options));
  },
  report: async (runs, shared, params) => `${runs} will continue.${await obstacleOf(shared, params)}`,
});

export const rewind: SectionAction = itemAction(RUNS, {
  forms: ['one'],
  verb: 'continues',
  appliesTo: ({ state }) => !isActive(state),
  explain,
  async change(shared, params, batch) {
    const options = { fromStep: required(params, 'step'), ...choicesIn(params) };
    const redriving = seenRuns(shared, params, batch).redrive(required(params, 'run'), options);
    return Number(
      await redriving.catch((error: unknown) => {
        throw Object(error).code === 'refused' ? changedSince('The run', true) : error;
      }),
    );
  },
  report: async (_, shared, params) =>
    `The run will continue from ${required(params, 'step').replace(/#1$/, '')}.${await obstacleOf(shared, params)}`,
});

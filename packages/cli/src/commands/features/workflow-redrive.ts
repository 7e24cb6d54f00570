/** `quorate workflows redrive` */
import type { WorkflowRedrivePlan, WorkflowRuns } from '@quorate/engines';
import { Option } from 'commander';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { withoutControls, writeError } from '../support/output.ts';
import { pluralize } from '../support/pluralize.ts';
import { type Action, type ListingFlags, listed, tableOf } from './engine-command.ts';
import { FILTER_FLAGS, filterOf, hasFilter, refuseFilter } from './run-filters.ts';

export const redriveOptions = (): Option[] => [
  new Option('--from-step <name>', 'make redrive repeat this call and all later ones, such as charge or page#3'),
  new Option('--after-undone <choice>', 'what redrive does with the calls that may no longer hold').choices([
    'keep',
    'repeat',
  ]),
  new Option('--calls <which>', 'make redrive repeat all failed calls, even handled ones').choices(['failed']),
  new Option('--out-of-order', 'redrive even if that can overwrite the work of a later run with the same key'),
  new Option('--dry-run', 'make redrive print its plan, and change nothing'),
];

const withFlags = (text: string): string =>
  withoutControls(text)
    .replace('Pass fromStep', 'Pass --from-step')
    .replace('et afterUndone', 'et --after-undone')
    .replace('Set outOfOrder', 'Pass --out-of-order')
    .replace("calls: 'failed'", '--calls failed');

function describe({ calls, summary, refusal }: WorkflowRedrivePlan): string {
  const table = listed(['RUN', 'TYPE', 'NAME', 'ACTION', 'REASON', 'KEY'], calls, (call) => [
    call.run?.id,
    call.type,
    call.occurrence === 1 ? call.name : `${call.name}#${call.occurrence}`,
    call.isUndecided ? 'undecided' : call.action,
    call.reason,
    call.key,
  ]);
  return (calls.length > 0 ? `${tableOf(table)}\n` : '') + withFlags(refusal ?? summary);
}

async function unchangeable(workflow: WorkflowRuns, id: string): Promise<Error> {
  const run = await workflow.get(id);
  if (run === undefined)
    return new Error(`workflow ${workflow.name} has no run ${id}; quorate workflows ${workflow.name} lists its runs`);
  const advice = run.finishedAt === undefined ? 'it has not stopped' : 'pass --from-step to rewind it';
  return new Error(`run ${id} is ${run.state}, and only a stuck or failed run can be continued: ${advice}`);
}

async function redriveOne(workflow: WorkflowRuns, id: string, flags: ListingFlags): ReturnType<Action['run']> {
  const { fromStep, afterUndone, calls, outOfOrder, dryRun } = flags;
  const { name } = workflow;
  refuseFilter(flags);
  const plan = await workflow.redrivePlan(id, { fromStep, afterUndone, calls, outOfOrder });
  if (plan === undefined) throw await unchangeable(workflow, id);
  if (dryRun === true) return { message: describe(plan), object: { name, id, ...plan } };
  if (plan.refusal !== undefined) throw new Error(withFlags(plan.refusal));
  if (!(await workflow.redrive(id, { fromStep, afterUndone, calls, outOfOrder })))
    throw await unchangeable(workflow, id);
  const summary = plan.calls.length === 0 ? '' : `\n${withFlags(plan.summary)}`;
  return { message: `workflow ${name}: resumed 1 run${summary}`, object: { name, id, count: 1 } };
}

async function redriveAll(workflow: WorkflowRuns, flags: ListingFlags): ReturnType<Action['run']> {
  const { fromStep, afterUndone, calls, outOfOrder, dryRun, state = 'stuck' } = flags;
  const { name } = workflow;
  if (fromStep !== undefined || dryRun === true)
    throw new SettingsError(`${dryRun === true ? '--dry-run' : '--from-step'} needs the id of one run`);
  const skipped: string[] = [];
  const onSkipped = (id: string, { message }: Error): void => {
    skipped.push(id);
    writeError(`quorate: ${withFlags(message)}\n`);
  };
  const count = await workflow.redriveAll(filterOf(flags), { afterUndone, calls, outOfOrder, onSkipped });
  const message = `workflow ${name}: resumed ${pluralize(count, 'run')}${skipped.length > 0 ? `, and skipped ${skipped.length}` : ''}`;
  if (count > 0) return { message, object: { name, count, ...(skipped.length > 0 && { skipped }) } };
  throw new Error(
    skipped.length > 0 ? message : `workflow ${name} has no ${state} runs${hasFilter(flags) ? ' that match' : ''}`,
  );
}

export const redrive: Action = {
  name: 'redrive',
  arguments: ['<name>', '<id | --all>'],
  description: 'let a stuck or failed run continue, or rewind a run with --from-step',
  isLong: true,
  flags: [...FILTER_FLAGS, 'fromStep', 'afterUndone', 'calls', 'outOfOrder', 'dryRun'],
  run(shared, [name, id], time, flags) {
    const workflow = shared.admin.workflow(name!, time);
    return id === undefined ? redriveAll(workflow, flags) : redriveOne(workflow, id, flags);
  },
};

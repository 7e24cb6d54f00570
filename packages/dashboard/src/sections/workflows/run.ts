/** The view of one run. */

import type { WorkflowRunInfo, WorkflowRunSummary } from '@quorate/engines';
import { queueOfWorkflow } from '@quorate/engines/internal';
import { required, type Shared } from '../../section.ts';
import type { Action, Block, Fact, Field, Params, View } from '../../views.ts';
import { pageBy } from '../paging.ts';
import { abandonedNotice } from '../queues/presence.ts';
import { serverTime } from '../server-time.ts';
import {
  badge,
  count,
  errorBlock,
  errorExcerpt,
  group,
  jsonBlock,
  jsonExcerpt,
  link,
  notice,
  time,
} from '../values.ts';
import { labelOf, rewindable, workflowOf } from './actions.ts';
import { childrenBlocks } from './children.ts';
import { outputBlocks } from './output.ts';
import { signalAction } from './signal.ts';
import { badgeOf, isActive, isFinished, seenOf, TITLE } from './states.ts';
import { isOpen, timeline } from './timeline.ts';

/** The latest calls that the dialog offers as the place to rewind to. */
const REWIND_OPTIONS_MAX = 500;

export async function runView(shared: Shared, params: Params): Promise<View> {
  const workflow = workflowOf(shared, params);
  const { name } = workflow;
  const id = required(params, 'run');
  const heading = { title: id, trail: [link(TITLE, {}), link(name, { workflow: name })] };
  const run = await workflow.get(id);
  if (run === undefined)
    return {
      ...heading,
      blocks: [notice('This run does not exist. Finished runs are deleted after their retention period.', 'neutral')],
    };
  const isCancelling = run.cancelledAt !== undefined && !isFinished(run.state);
  const isStuck = run.state === 'stuck';
  const failing = run.steps.findLast((step) => isOpen(step) && step.failures.length > 0);
  const lastFailure = run.errorDetails === undefined ? failing?.failures.at(-1) : undefined;
  return {
    ...heading,
    badges: [badgeOf(run), ...(isCancelling ? [badge('Cancellation requested', 'warning')] : [])],
    actions: [...redriveActions(name, run), ...rewindActions(name, run), ...otherActions(name, run)],
    isLive: run.state === 'running',
    blocks: [
      ...(run.state === 'running'
        ? await abandonedNotice(shared, shared.queue(queueOfWorkflow(name)), 'this run')
        : []),
      { kind: 'facts', facts: factsOf(name, run) },
      ...errorBlock('Error', run.error, isStuck ? undefined : run.errorDetails),
      ...(isStuck ? errorBlock('Cause', run.errorDetails?.message, run.errorDetails) : []),
      ...errorBlock('Last failed attempt', lastFailure?.error.message, lastFailure?.error),
      ...jsonBlock('Progress', run.progress),
      ...(await outputBlocks(workflow, id, params)),
      timeline(run, await serverTime(shared), params),
      ...(await childrenBlocks(shared, run, params)),
      ...signals(run, params),
      ...jsonBlock('Input', run.input),
      ...jsonBlock('Result', run.result),
    ],
  };
}

/** Leaves out what does not apply to the run. */
function factsOf(workflow: string, run: WorkflowRunInfo): Fact[] {
  const { parent, trigger, key, tags, restarts, state } = run;
  const [first, ...others] = run.steps.filter(isOpen);
  const facts: Fact[] = [
    [
      'At',
      first === undefined
        ? null
        : `${first.type} ${first.name}${others.length > 0 ? ` and ${others.length} more` : ''}`,
    ],
    ['Started', time(run.startedAt)],
    [state === 'stuck' ? 'Stuck since' : 'Finished', time(run.finishedAt)],
    ['Deadline', isFinished(state) ? null : time(run.deadlineAt)],
    ['Last redrive', time(run.redrivenAt.at(-1))],
    ['Restarts', restarts === 0 ? null : count(restarts)],
    ['Version', String(run.version)],
    ['Key', key === undefined ? null : link(key, { workflow, key })],
    ['Tags', tags.length === 0 ? null : group(...tags.map((tag) => link(tag, { workflow, tag })))],
    ['Trigger', trigger === undefined ? null : `event ${trigger.position} of stream ${trigger.stream}`],
    [
      'Parent',
      parent === undefined
        ? null
        : link(`${parent.workflow}: ${parent.id}`, { workflow: parent.workflow, run: parent.id }),
    ],
  ];
  return facts.filter(([, value]) => value !== null);
}

function signals({ signals }: WorkflowRunInfo, params: Params): Block[] {
  if (signals.length === 0) return [];
  const { items, footer } = pageBy('signals', signals, params);
  const rows = items.map(({ sentAt, name, value, isRequest, error }, position) => ({
    id: String(position),
    cells: [
      time(sentAt),
      isRequest ? group(name, badge('Request', 'neutral')) : name,
      jsonExcerpt(value),
      errorExcerpt(error),
    ],
  }));
  const title = 'Signals that have not been received';
  return [{ kind: 'table', title, columns: ['Sent', 'Name', 'Value', 'Why not'], rows, empty: { title }, ...footer }];
}

const paramsOf = (workflow: string, run: WorkflowRunSummary): Params => ({ workflow, run: run.id, seen: seenOf(run) });

const REDRIVE_FIELDS: readonly Field[] = [
  {
    name: 'afterUndone',
    label: 'Calls that may no longer hold',
    options: [
      { value: '', label: 'List them' },
      { value: 'keep', label: 'Keep their results' },
      { value: 'repeat', label: 'Repeat them' },
    ],
  },
  {
    name: 'calls',
    label: 'Failures that the function has handled',
    options: [
      { value: '', label: 'Keep them' },
      { value: 'failed', label: 'Run those calls again' },
    ],
  },
];

export function redriveActions(workflow: string, run: WorkflowRunSummary): Action[] {
  if (run.state !== 'stuck' && run.state !== 'failed') return [];
  const params = paramsOf(workflow, run);
  return [
    {
      label: 'Redrive',
      name: 'redrive',
      params,
      confirm: `Continue ${run.id}?`,
      fields: REDRIVE_FIELDS,
      hasPreview: true,
    },
  ];
}

function rewindActions(workflow: string, run: WorkflowRunInfo): Action[] {
  const options = rewindable(run)
    .slice(-REWIND_OPTIONS_MAX)
    .map((call) => ({ value: labelOf(call), label: call.occurrence === 1 ? call.name : labelOf(call) }));
  if (isActive(run.state) || options.length === 0) return [];
  return [
    {
      label: 'Redrive from step',
      name: 'rewind',
      params: paramsOf(workflow, run),
      confirm: `Run ${run.id} again from a step?`,
      fields: [{ name: 'step', label: 'Step', options, value: options.at(-1)!.value }, ...REDRIVE_FIELDS],
      hasPreview: true,
    },
  ];
}

function otherActions(workflow: string, run: WorkflowRunInfo): Action[] {
  const { id, state } = run;
  const params = paramsOf(workflow, run);
  if (isFinished(state))
    return [
      {
        label: 'Delete',
        name: 'delete',
        params,
        confirm: `Delete ${id} and its children permanently?`,
        goTo: { workflow },
      },
    ];
  const stuck = state === 'stuck' ? ' It is redriven for that, and stays stuck if the cause is still there.' : '';
  return [
    signalAction(run, params),
    {
      label: 'Cancel run',
      name: 'cancel',
      params,
      confirm: `Cancel ${id} and its children, and run their compensations?${stuck}`,
    },
    { label: 'Terminate', name: 'terminate', params, confirm: `Stop ${id} and its children without compensation?` },
  ];
}

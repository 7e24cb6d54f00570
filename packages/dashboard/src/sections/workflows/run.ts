/** The view of one run. */

import type { WorkflowRunInfo } from '@quorate/engines';
import { queueOfWorkflow } from '@quorate/engines/internal';
import { required, type Shared } from '../../section.ts';
import type { Block, Fact, Params, View } from '../../views.ts';
import { pageBy } from '../paging.ts';
import { abandonedNotice } from '../queues/presence.ts';
import { scheduleFacts } from '../schedules.ts';
import { serverTime } from '../server-time.ts';
import { eventLink } from '../streams/selection.ts';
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
import { runButtons } from './buttons.ts';
import { childrenBlocks } from './children.ts';
import { outputBlocks } from './output.ts';
import { workflowOf } from './runs.ts';
import { badgeOf, isFinished, TITLE } from './states.ts';
import { isOpen, timeline } from './timeline.ts';
import { waitBlocks } from './waits.ts';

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
    actions: runButtons(name, run),
    isLive: run.state === 'running',
    blocks: [
      ...(run.state === 'running'
        ? await abandonedNotice(shared, shared.queue(queueOfWorkflow(name)), 'this run')
        : []),
      ...(await waitBlocks(shared, name, run)),
      {
        kind: 'facts',
        facts: [...factsOf(name, run), ...(await scheduleFacts(shared, { kind: 'workflow', name }, id))],
      },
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
    ['Trigger', trigger === undefined ? null : eventLink(trigger.stream, trigger.position)],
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

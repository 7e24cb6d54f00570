/** Why a run still waits for an event. */
import type { StreamEvent, StreamGroupStatus, WorkflowRunInfo, WorkflowStepInfo } from '@quorate/engines';
import type { Shared } from '../../section.ts';
import type { Block } from '../../views.ts';
import { eventLink, keyLink } from '../streams/selection.ts';
import { counted, link, notice } from '../values.ts';

const WAITS_SHOWN = 3;
const EVENTS_READ = 100;

/** A run in another state may be about to take an event, so nothing is said about it. */
export async function waitBlocks(shared: Shared, workflow: string, run: WorkflowRunInfo): Promise<Block[]> {
  if (run.state !== 'waiting' || run.isTruncated) return [];
  const waits = run.steps.filter(({ state, event }) => state === 'waiting' && event !== undefined);
  const blocks: Block[] = [];
  for (const wait of waits.slice(0, WAITS_SHOWN)) blocks.push(await explain(shared, workflow, run, wait));
  return blocks;
}

async function explain(shared: Shared, workflow: string, run: WorkflowRunInfo, wait: WorkflowStepInfo): Promise<Block> {
  const { stream, key, passedOver } = wait.event!;
  const subject = `The call ${wait.name} waits for an event with the key ${key} in ${stream}.`;
  const all = { ...keyLink(stream, key), text: 'All events with this key' };
  if (passedOver !== undefined) {
    const text = `${subject} It has passed over a match that another call of this run had already received:`;
    return notice(text, 'warning', eventLink(stream, passedOver), all);
  }
  // Read before the events, so that an event that the group has passed is not missing from them.
  const { groups = [] } = (await shared.stream(stream).status()) ?? {};
  const group = groups.find(({ owner }) => owner?.role === 'waits' && owner.name === workflow);
  const events = await untakenEvents(shared, run, wait);
  if (events.length === 0) return notice(`${subject} No such event is left for it yet.`, 'neutral', all);
  const undelivered = events.find((event) => !hasPassed(group, event));
  if (undelivered !== undefined) {
    const links =
      group === undefined ? [] : [link('Open the group', { section: 'streams', stream, group: group.name })];
    const text = `${subject} The workflow's group has not delivered the next one yet.`;
    return notice(text, 'warning', eventLink(stream, undelivered.position), ...links);
  }
  const text = `${subject} Its condition (when) has turned down ${counted(events.length, 'event')}. The latest:`;
  return notice(text, 'warning', eventLink(stream, events[0]!.position), all);
}

const hasPassed = (group: StreamGroupStatus | undefined, { partition, position }: StreamEvent): boolean =>
  position <= (group?.partitions[partition]?.position ?? 0);

/** Returns the latest events that the wait could have taken, latest first. */
async function untakenEvents(shared: Shared, run: WorkflowRunInfo, wait: WorkflowStepInfo): Promise<StreamEvent[]> {
  const { stream, key } = wait.event!;
  const { trigger, restarts, steps } = run;
  const taken = new Set(steps.filter(({ name }) => name === wait.name).map(({ event }) => event?.position));
  // The timeline does not show which events the run took before a restart.
  const since = restarts > 0 ? wait.startedAt : run.startedAt;
  const isLater = ({ position, time }: StreamEvent): boolean =>
    trigger?.stream === stream && restarts === 0 ? position > trigger.position : time >= since;
  const { events } = await shared.stream(stream).browse({ key, reverse: true, limit: EVENTS_READ });
  return events.filter((event) => isLater(event) && !taken.has(event.position));
}

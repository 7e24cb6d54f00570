import { attach, deleteSeenEvents } from '@quorate/engines/internal';
import { changedSince, conflict, InputError, required, type Section } from '../../section.ts';
import type { Params } from '../../views.ts';
import { noneLeft } from '../bulk.ts';
import { integerIn, timeIn } from '../inputs.ts';
import { serverTime } from '../server-time.ts';
import { counted } from '../values.ts';
import { groupIn, type SelectedGroup } from './selection.ts';

type Target = 'earliest' | 'latest' | number | Date;

function targetIn(params: Params): Target {
  const text = required(params, 'to').trim();
  if (text === 'earliest' || text === 'latest') return text;
  return /^\d{1,15}$/.test(text) ? Number(text) : timeIn(params, 'to', 'earliest, latest, a position, or a time');
}

/** Returns the position of the first event that a group would handle after a seek. */
async function positionOf({ stream, status }: SelectedGroup, to: Target, nowMs: number): Promise<number> {
  const first = status.position - status.events + 1;
  const end = status.position + 1;
  if (to === 'earliest' || to === 'latest') return to === 'earliest' ? first : end;
  if (typeof to === 'number') {
    if (to < first || to > end) throw new InputError('to', `The position must be from ${first} to ${end}.`);
    return to;
  }
  if (to.getTime() > nowMs)
    throw new InputError('to', 'This time is in the future. To pass over all events, enter latest.');
  return (await stream.browse({ from: to, limit: 1 })).events[0]?.position ?? end;
}

export const PREVIEWS: NonNullable<Section['previews']> = {
  async seek(shared, params) {
    const to = targetIn(params);
    const selected = await groupIn(shared, params);
    const { group, status } = selected;
    const position = await positionOf(selected, to, await serverTime(shared));
    const left = status.position + 1 - position;
    // Partitions advance separately, so these differences are lower bounds.
    const effect =
      left < group.lag
        ? ` It never handles at least ${counted(group.lag - left, 'event')}.`
        : left > group.lag
          ? ` It handles at least ${counted(left - group.lag, 'event')} again.`
          : '';
    return {
      message: `The group continues at position ${position}, with ${counted(left, 'event')} to handle instead of ${group.lag}.${effect}`,
      // Both `latest` and an age such as `1h` would mean a later position by the time the dialog is confirmed.
      params: { seen: String(group.position), ...(to !== 'earliest' && { to: String(position) }) },
    };
  },
};

const NOT_BLOCKED = 'This event no longer blocks the group: it has been handled or skipped already.';

export const ACTIONS: NonNullable<Section['actions']> = {
  async redrive(shared, params) {
    const { stream, group } = await groupIn(shared, params);
    const options = params['position'] === undefined ? {} : { position: integerIn(params, 'position', 1) };
    const partitions = await stream.redrive(group.name, options);
    if (partitions === 0) throw conflict(NOT_BLOCKED);
    return `The group tries again in ${counted(partitions, 'partition')}.`;
  },
  async skip(shared, params) {
    const { stream, group } = await groupIn(shared, params);
    const position = integerIn(params, 'position', 1);
    if ((await stream.skip(group.name, { position })) === 0) throw conflict(NOT_BLOCKED);
    return `Skipped the event at position ${position}. It is a dead letter now.`;
  },
  async 'skip-missed'(shared, params) {
    const { stream, group } = await groupIn(shared, params);
    const partition = integerIn(params, 'partition');
    const isBehind = group.partitions[partition]?.state === 'behind';
    if (!isBehind || (await stream.skip(group.name, { partition })) === 0) throw changedSince('The partition', true);
    return `Partition ${partition} continues with the events that are kept.`;
  },
  async seek(shared, params) {
    const to = targetIn(params);
    const selected = await groupIn(shared, params);
    const { stream, group } = selected;
    await positionOf(selected, to, await serverTime(shared));
    // Progress makes the group pass over less than the dialog has said, but another seek may make it pass over more.
    if (group.position < integerIn(params, 'seen')) throw changedSince('The position of the group', true);
    const { position, lag } = await stream.seek(group.name, to);
    return `${group.name} continues at position ${position + 1}, with ${counted(lag, 'event')} to handle.`;
  },
  async pause(shared, params) {
    const { stream, group } = await groupIn(shared, params);
    if (group.paused) throw conflict(`${group.name} has been paused already.`);
    await stream.pause(group.name);
    return `Paused ${group.name}. Running batches finish.`;
  },
  async resume(shared, params) {
    const { stream, group } = await groupIn(shared, params);
    if (!group.paused) throw conflict(`${group.name} has been resumed already.`);
    await stream.resume(group.name);
    return `Resumed ${group.name}.`;
  },
  async 'delete-dead'(shared, params) {
    const { stream, group } = await groupIn(shared, params);
    const seen = { position: integerIn(params, 'position'), untilMs: integerIn(params, 'asOf') };
    const count = await deleteSeenEvents(attach(shared, 'dashboard'), stream.deadLetters(group.name).name, seen);
    if (count === 0) throw noneLeft('dead letter');
    return `Deleted ${counted(count, 'dead letter')}.`;
  },
};

import { changedSince, conflict, expectSeen, HttpError, required, type Section } from '../../section.ts';
import type { Params } from '../../views.ts';
import { integerIn, timeIn } from '../inputs.ts';
import { serverTime } from '../server-time.ts';
import { counted } from '../values.ts';
import { groupIn, type SelectedGroup } from './selection.ts';

type Target = 'earliest' | 'latest' | number | Date;

function targetIn(params: Params): Target {
  const text = required(params, 'to').trim();
  if (text === 'earliest' || text === 'latest') return text;
  if (/^\d{4}-/.test(text)) return timeIn(text);
  if (/^[1-9]\d{0,14}$/.test(text)) return Number(text);
  throw new HttpError(400, 'Enter earliest, latest, a position from 1 or a time such as 2030-01-31 12:00.');
}

/** Returns the position of the first event that a group would handle after a seek. */
async function positionOf({ stream, status }: SelectedGroup, to: Target, nowMs: number): Promise<number> {
  const first = status.position - status.events + 1;
  const end = status.position + 1;
  if (to === 'earliest' || to === 'latest') return to === 'earliest' ? first : end;
  if (typeof to === 'number') {
    if (to < first || to > end) throw new HttpError(400, `The position must be from ${first} to ${end}.`);
    return to;
  }
  if (to.getTime() > nowMs)
    throw new HttpError(400, 'This time is in the future. To pass over all events, enter latest.');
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
      // Events that are appended while the dialog is open must not be passed over.
      params: { seen: String(group.position), ...(to === 'latest' && { to: String(position) }) },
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
    const letters = stream.deadLetters(group.name);
    const status = await letters.status();
    expectSeen(params, status && String(status.position), 'The list of dead letters');
    await letters.delete();
    return `Deleted ${counted(status!.events, 'dead letter')}.`;
  },
};

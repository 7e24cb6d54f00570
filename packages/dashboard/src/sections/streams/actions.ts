import { attach, deleteSeenEvents } from '@quorate/engines/internal';
import { changedSince, conflict, InputError, required, type SectionAction, type Shared } from '../../section.ts';
import type { Params, Preview } from '../../views.ts';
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

async function previewSeek(shared: Shared, params: Params): Promise<Preview> {
  const to = targetIn(params);
  const selected = await groupIn(shared, params);
  const { stream, group } = selected;
  const position = await positionOf(selected, to, await serverTime(shared));
  const { lag, replayed, skipped } = await stream.seekPlan(group.name, position);
  const message = [
    `The group continues at position ${position}, with ${counted(lag, 'event')} to handle instead of ${group.lag}.`,
    skipped > 0 && `It will never handle ${counted(skipped, 'event')}.`,
    replayed > 0 && `It handles ${counted(replayed, 'event')} again.`,
  ];
  return {
    message: message.filter(Boolean).join(' '),
    isWarning: skipped > 0,
    // Both `latest` and an age such as `1h` would mean a later position by the time the dialog is confirmed.
    params: { skipped: String(skipped), ...(to !== 'earliest' && { to: String(position) }) },
  };
}

const PAUSED = ' The group is paused, so nothing is tried until you resume it.';
const NOT_BLOCKED = 'This event no longer blocks the group: it is being tried, or has been handled or skipped already.';

export const ACTIONS: Readonly<Record<string, SectionAction>> = {
  redrive: {
    forms: ['one', 'list'],
    async preview(shared, params) {
      const { group } = await groupIn(shared, params);
      const next = params['position'] === undefined ? undefined : integerIn(params, 'position', 1);
      const chosen = group.partitions.filter(
        ({ state, position }) =>
          (state === 'stopped' || state === 'retrying') && (next ?? position + 1) === position + 1,
      );
      if (chosen.length === 0) throw conflict(NOT_BLOCKED);
      const message = `This retries ${counted(chosen.length, 'event')}.`;
      return { message: group.paused ? message + PAUSED : message, isWarning: group.paused };
    },
    async run(shared, params) {
      const { stream, group } = await groupIn(shared, params);
      const options = params['position'] === undefined ? {} : { position: integerIn(params, 'position', 1) };
      const partitions = await stream.redrive(group.name, options);
      if (partitions === 0) throw conflict(NOT_BLOCKED);
      return `${counted(partitions, 'event')} will be tried again.${group.paused ? PAUSED : ''}`;
    },
  },
  skip: {
    async run(shared, params) {
      const { stream, group } = await groupIn(shared, params);
      const position = integerIn(params, 'position', 1);
      if ((await stream.skip(group.name, { position })) === 0) throw conflict(NOT_BLOCKED);
      return `Skipped the event at position ${position}. It is a dead letter now.`;
    },
  },
  'skip-missed': {
    async run(shared, params) {
      const { stream, group } = await groupIn(shared, params);
      const partition = integerIn(params, 'partition');
      const isBehind = group.partitions[partition]?.state === 'behind';
      if (!isBehind || (await stream.skip(group.name, { partition })) === 0) throw changedSince('The partition', true);
      return `Partition ${partition} continues with the events that are kept.`;
    },
  },
  seek: {
    preview: previewSeek,
    async run(shared, params) {
      const to = targetIn(params);
      const selected = await groupIn(shared, params);
      const { stream, group } = selected;
      await positionOf(selected, to, await serverTime(shared));
      // Progress makes the group pass over less than the dialog has said, but another seek may make it pass over more.
      const { skipped } = await stream.seekPlan(group.name, to);
      if (skipped > integerIn(params, 'skipped')) throw changedSince('The position of the group', true);
      const { position, lag } = await stream.seek(group.name, to, { skipUnhandled: skipped > 0 });
      return `${group.name} continues at position ${position + 1}, with ${counted(lag, 'event')} to handle.`;
    },
  },
  pause: {
    async run(shared, params) {
      const { stream, group } = await groupIn(shared, params);
      if (group.paused) throw conflict(`${group.name} has been paused already.`);
      await stream.pause(group.name);
      return `Paused ${group.name}. Running batches finish.`;
    },
  },
  resume: {
    async run(shared, params) {
      const { stream, group } = await groupIn(shared, params);
      if (!group.paused) throw conflict(`${group.name} has been resumed already.`);
      await stream.resume(group.name);
      return `Resumed ${group.name}.`;
    },
  },
  'delete-dead': {
    forms: ['list'],
    async run(shared, params) {
      const { stream, group } = await groupIn(shared, params);
      const seen = { position: integerIn(params, 'position'), untilMs: integerIn(params, 'asOf') };
      const count = await deleteSeenEvents(attach(shared, 'dashboard'), stream.deadLetters(group.name).name, seen);
      if (count === 0) throw noneLeft('dead letter');
      return `Deleted ${counted(count, 'dead letter')}.`;
    },
  },
};

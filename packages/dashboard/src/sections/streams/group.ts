/** The views of a consumer group and of its dead letters. */

import type { StreamBlockedPartition, StreamGroupStatus, StreamPartitionStatus } from '@quorate/engines';
import type { Shared } from '../../section.ts';
import type { Action, Badge, Params, Table, View } from '../../views.ts';
import { buttonOf, type Wording } from '../bulk.ts';
import { errorGroupTitle } from '../history/error-groups.ts';
import { processesOf } from '../instances.ts';
import { pageBy } from '../paging.ts';
import { serverTime } from '../server-time.ts';
import { badge, count, duration, errorBlock, errorExcerpt, jsonExcerpt, link, notice, time } from '../values.ts';
import { eventBlocks, eventIn, eventsTable } from './events.ts';
import { streamHistory } from './history.ts';
import { type SelectedGroup, TITLE } from './selection.ts';

const COUNT_MAX = 1000;

const STATES: Readonly<Record<StreamPartitionStatus['state'], Badge>> = {
  idle: badge('Idle', 'neutral'),
  running: badge('Running', 'good'),
  retrying: badge('Retrying', 'warning'),
  stopped: badge('Stopped', 'bad'),
  behind: badge('Missed events', 'bad'),
};

const RETRY: Wording = {
  name: 'redrive',
  label: 'Retry now',
  listLabel: 'Retry all',
  question: (events) => `Try ${events} again?`,
};

/** The last error of a group stays stored after its event has been handled or skipped. */
export const isFailing = ({ stopped, partitions }: StreamGroupStatus): boolean =>
  stopped > 0 || partitions.some(({ failures }) => failures > 0);

/** A retry resets the failures of a partition. Its error keeps its details until the event is handled or skipped. */
const isResolved = (group: StreamGroupStatus): boolean =>
  !isFailing(group) && group.partitions.every(({ lag, errorDetails }) => lag === 0 || errorDetails === undefined);

const ownerBadge = ({ role, kind, name }: NonNullable<StreamGroupStatus['owner']>): Badge => ({
  ...badge(`${role === 'trigger' ? 'Trigger' : 'Waits'} of ${kind} ${name}`, 'neutral'),
  to: { section: `${kind}s`, [kind]: name },
});

export const groupBadges = ({ paused, owner }: StreamGroupStatus): Badge[] => [
  ...(owner ? [ownerBadge(owner)] : []),
  ...(paused ? [badge('Paused', 'warning')] : []),
];

/** The view of a group that is not stored. Its consumers may have reported why. */
export async function missingGroupView(shared: Shared, stream: string, group: string): Promise<View> {
  const tasks = (await processesOf(shared)).flatMap((process) => process.tasks);
  const { failure } =
    tasks.find((task) => task.kind === 'consumer' && task.name === stream && task.part === group) ?? {};
  return {
    title: group,
    trail: [link(TITLE, {}), link(stream, { stream })],
    blocks: [
      notice('This group does not exist. It is created when its first consumer starts.', 'warning'),
      ...errorBlock('Why its consumer cannot start', failure?.error),
    ],
  };
}

export async function groupView(shared: Shared, { stream, group }: SelectedGroup, params: Params): Promise<View> {
  const here = { stream: stream.name, group: group.name };
  const blocked = isFailing(group) ? await stream.blocked(group.name) : [];
  const dead = (await stream.deadLetters(group.name).status())?.events ?? 0;
  const stats = [
    { label: 'Position', value: count(group.position) },
    { label: 'Lag', value: count(group.lag) },
    { label: 'Stopped partitions', value: count(group.stopped, 'bad') },
    { label: 'Dead letters', value: count(dead, 'bad'), to: { ...here, show: 'dead' } },
    ...(group.errorAt === undefined ? [] : [{ label: 'Last error', value: time(group.errorAt) }]),
  ];
  return {
    title: group.name,
    trail: [link(TITLE, {}), link(stream.name, { stream: stream.name })],
    badges: groupBadges(group),
    actions: [
      { label: group.paused ? 'Resume' : 'Pause', name: group.paused ? 'resume' : 'pause', params: here },
      {
        label: 'Seek',
        name: 'seek',
        params: here,
        confirm: `Move ${group.name} to another place in ${stream.name}?`,
        fields: [{ name: 'to', label: 'earliest, latest, a position or a time', isRequired: true, isTime: true }],
        hasPreview: true,
      },
    ],
    blocks: [
      { kind: 'stats', stats },
      ...(blocked.length === 0 ? [] : [blockedTable(blocked, here, params)]),
      ...errorBlock('Last error', group.error, group.errorDetails, isResolved(group)),
      await streamHistory(shared, stream, params),
      partitionsTable(group, params),
    ],
  };
}

function blockedTable(blocked: readonly StreamBlockedPartition[], here: Params, params: Params): Table {
  const { items, footer } = pageBy('blocked', blocked, params);
  return {
    kind: 'table',
    title: 'Events that block a partition',
    columns: ['Position', 'State', 'Key', 'Body', 'Failures', 'Error'],
    rows: items.map((each) => {
      const event = each.state === 'behind' ? undefined : each.event;
      const position = event && String(event.position);
      return {
        id: `${each.partition} ${position}`,
        cells: [
          position === undefined
            ? `Partition ${each.partition}`
            : link(position, { stream: here['stream']!, event: position }),
          STATES[each.state],
          event === undefined ? null : link(event.key, { stream: here['stream']!, key: event.key }),
          jsonExcerpt(event?.body),
          count(each.failures, 'bad'),
          errorExcerpt(each.error),
        ],
        actions: blockedActions(each, here),
      };
    }),
    empty: { title: 'Nothing is blocked' },
    actions: blocked.length > 1 ? [buttonOf(RETRY, 'list', 'all blocking events', here)] : [],
    ...footer,
  };
}

function blockedActions({ state, partition, event, error }: StreamBlockedPartition, here: Params): Action[] {
  if (state === 'behind') {
    const confirm = `Continue without the events that retention has deleted? ${error}`;
    return [{ label: 'Skip', name: 'skip-missed', params: { ...here, partition: String(partition) }, confirm }];
  }
  if (event === undefined) return [];
  const params = { ...here, position: String(event.position) };
  const retry = buttonOf(RETRY, 'one', `the event at position ${event.position}`, params);
  const facts = [
    ['Position', count(event.position)],
    ['Key', event.key],
    ['Body', jsonExcerpt(event.body)],
    ['Error', errorExcerpt(error)],
  ] as const;
  const doubt = ' Its attempts are not used up yet. If it fails in a batch, a later event may be the cause.';
  const confirm = `Continue without this event? It becomes a dead letter.${state === 'stopped' ? '' : doubt}`;
  const skip = { label: 'Skip', name: 'skip', params, confirm, facts };
  return state === 'running' ? [skip] : [retry, skip];
}

function partitionsTable({ partitions }: StreamGroupStatus, params: Params): Table {
  const { items, footer } = pageBy(
    'page',
    partitions.toSorted((a, b) => b.lag - a.lag),
    params,
  );
  return {
    kind: 'table',
    title: 'Partitions, by lag',
    columns: ['Partition', 'State', 'Lag', 'Behind by', 'Failures', 'Last failure'],
    rows: items.map(({ partition, state, lag, lagMs, failures, errorAt }) => ({
      id: String(partition),
      cells: [
        String(partition),
        STATES[state],
        count(lag),
        duration(lagMs || undefined),
        count(failures, 'bad'),
        time(errorAt),
      ],
    })),
    empty: { title: 'No partitions' },
    ...footer,
  };
}

export async function deadLettersView(shared: Shared, { stream, group }: SelectedGroup, params: Params): Promise<View> {
  const ofGroup = { stream: stream.name, group: group.name };
  const here = { ...ofGroup, show: 'dead' };
  const trail = [link(TITLE, {}), link(stream.name, { stream: stream.name }), link(group.name, ofGroup)];
  const letters = stream.deadLetters(group.name);
  if (params['event'] !== undefined) {
    const blocks = eventBlocks(await eventIn(letters, params), stream.name);
    return { title: params['event'], trail: [...trail, link('Dead letters', here)], blocks };
  }
  // An error may have stopped a partition instead of making a dead letter.
  const blocked = isFailing(group) ? await stream.blocked(group.name) : [];
  const blocking = blocked.length === 0 ? [] : [blockedTable(blocked, ofGroup, params)];
  const status = await letters.status();
  if (status === undefined || status.events === 0) {
    const empty = { title: 'No dead letters', hint: 'An event appears here when the group has skipped it.' };
    return {
      title: 'Dead letters',
      trail,
      blocks: [...blocking, { kind: 'table', title: 'Dead letters', columns: [], rows: [], empty }],
    };
  }
  const remove: Action = {
    label: 'Delete all',
    name: 'delete-dead',
    params: { ...ofGroup, position: String(status.position), asOf: String(await serverTime(shared)) },
    confirm: `Delete all dead letters of ${group.name} permanently?`,
    facts: [['Dead letters', count(status.events)]],
  };
  const errorGroup = params['error'];
  if (errorGroup !== undefined) {
    const { events, next } = await letters.browse({ errorGroup, reverse: true, limit: COUNT_MAX });
    const total = `${events.length.toLocaleString('en')}${next === undefined ? '' : '+'}`;
    const title = `Dead letters with this error: ${total}`;
    const blocks = [await eventsTable(letters, title, here, params)];
    return { title: await errorGroupTitle(stream, params), trail: [...trail, link('Dead letters', here)], blocks };
  }
  // A group that handles the dead letters would be deleted with them.
  const actions = status.groups.length === 0 ? [remove] : [];
  const table = await eventsTable(letters, 'Dead letters', here, params);
  // Beside a filter, the action would seem to apply only to its matches.
  const isWhole = (params['key'] ?? params['from']) === undefined;
  return { title: 'Dead letters', trail, blocks: [...blocking, { ...table, actions: isWhole ? actions : [] }] };
}

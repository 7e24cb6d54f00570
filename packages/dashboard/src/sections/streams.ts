import type { Stream, StreamGroupStatus, StreamPartitionStatus, StreamStatus } from '@quorate/engines';
import { conflict, HttpError, notFound, required, type Section, type Shared } from '../section.ts';
import type { Action, Params, Row, Table, Tone, View } from '../views.ts';
import { pageOf } from './paging.ts';
import { badge, count, counted, duration, errorBlock, errorExcerpt, jsonExcerpt, link, time } from './values.ts';

const TITLE = 'Streams';
/** A read returns whole bodies. */
const LATEST_MAX = 10;
const STATES: Readonly<Record<StreamPartitionStatus['state'], readonly [string, Tone]>> = {
  idle: ['Idle', 'neutral'],
  running: ['Running', 'good'],
  retrying: ['Retrying', 'warning'],
  stopped: ['Stopped', 'bad'],
  behind: ['Missed events', 'bad'],
};

export const streamsSection: Section = {
  id: 'streams',
  title: TITLE,
  isSupported: ({ backend }) => backend.streams !== undefined,
  async view(shared, params) {
    if (params['stream'] === undefined) return { title: TITLE, blocks: [await streamsTable(shared, params)] };
    const { stream, status, group } = await selected(shared, params);
    return group === undefined ? streamView(stream, status, params) : groupView(status, group, params);
  },
  actions: {
    redrive: async (shared, params) =>
      continued(await (await selected(shared, params)).stream.redrive(required(params, 'group'))),
    skip: async (shared, params) =>
      continued(await (await selected(shared, params)).stream.skip(required(params, 'group'))),
    async seek(shared, params) {
      const [group, text] = [required(params, 'group'), required(params, 'to').trim()];
      const isTime = /^\d{4}-\d\d-\d\d/.test(text) && !Number.isNaN(Date.parse(text));
      const to = text === 'earliest' || text === 'latest' ? text : isTime ? new Date(text) : Number(text);
      if (typeof to === 'number' && !(Number.isSafeInteger(to) && to >= 1))
        throw new HttpError(400, 'Enter earliest, latest, a position from 1 or a time such as 2030-01-31T12:00Z.');
      await (await selected(shared, params)).stream.seek(group, to);
      return `Moved ${group} to ${text}.`;
    },
  },
};

async function selected(shared: Shared, params: Params) {
  const stream = shared.stream(required(params, 'stream'));
  const status = await stream.status();
  if (status === undefined) throw notFound(`There is no stream ${stream.name}.`);
  const group = status.groups.find(({ name }) => name === params['group']);
  if (group === undefined && params['group'] !== undefined)
    throw notFound(`${stream.name} has no group ${params['group']}.`);
  return { stream, status, group };
}

function continued(partitions: number): string {
  if (partitions === 0) throw conflict('This group no longer has a failed event.');
  return `The group continues in ${counted(partitions, 'partition')}.`;
}

async function streamsTable(shared: Shared, params: Params): Promise<Table> {
  const { items, footer } = pageOf(await shared.streams(), params, ({ name }) => [name]);
  return {
    kind: 'table',
    title: 'Event streams',
    search: 'Search by name',
    columns: ['Stream', 'Events', 'Groups', 'Largest lag', 'Stopped partitions'],
    rows: items.map(({ name, events, groups }) => ({
      id: name,
      cells: [
        link(name, { stream: name }),
        count(events),
        count(groups.length),
        count(Math.max(0, ...groups.map(({ lag }) => lag))),
        count(
          groups.reduce((sum, { stopped }) => sum + stopped, 0),
          'bad',
        ),
      ],
    })),
    empty: { title: 'No streams', hint: 'A stream appears here when it is first used.' },
    ...footer,
  };
}

async function streamView(stream: Stream, status: StreamStatus, params: Params): Promise<View> {
  const { name, events, position, partitions, groups } = status;
  const { items, footer } = pageOf(groups, params, (group) => [group.name, group.error]);
  const groupsTable: Table = {
    kind: 'table',
    title: 'Groups',
    columns: ['Group', 'Position', 'Lag', 'Behind by', 'Stopped partitions', 'Last error'],
    rows: items.map((group) => ({
      id: group.name,
      cells: [
        link(group.name, { stream: name, group: group.name }),
        ...[count(group.position), count(group.lag), duration(group.lagMs || undefined)],
        ...[count(group.stopped, 'bad'), errorExcerpt(group.error)],
      ],
    })),
    empty: { title: 'No groups', hint: 'A group appears here when its first consumer starts.' },
    ...footer,
  };
  const stats = Object.entries({ Events: events, 'Last position': position, Partitions: partitions });
  return {
    title: name,
    trail: [link(TITLE, {})],
    blocks: [
      { kind: 'stats', stats: stats.map(([label, value]) => ({ label, value: count(value) })) },
      groupsTable,
      await latestTable(stream, status),
    ],
  };
}

async function latestTable(stream: Stream, status: StreamStatus): Promise<Table> {
  const rows: Row[] = [];
  const after = status.events > LATEST_MAX ? status.position - LATEST_MAX : undefined;
  for await (const { id, position, time: at, key, body, failure } of stream.inspect({ after })) {
    const cells = [
      count(position),
      time(at),
      key,
      jsonExcerpt(body),
      ...(failure ? [errorExcerpt(failure.error)] : []),
    ];
    if (rows.unshift({ id: `${position} ${id}`, cells }) === LATEST_MAX) break;
  }
  const columns = ['Position', 'Time', 'Key', 'Body', 'Error'].slice(0, rows[0]?.cells.length ?? 4);
  return { kind: 'table', title: 'Latest events', columns, rows, empty: { title: 'No events' } };
}

function groupView({ name: stream }: StreamStatus, group: StreamGroupStatus, params: Params): View {
  const partitions = group.partitions.toSorted((a, b) => b.lag - a.lag);
  const { items, footer } = pageOf(partitions, params, ({ error }) => [error]);
  const table: Table = {
    kind: 'table',
    title: 'Partitions, by lag',
    columns: ['Partition', 'State', 'Lag', 'Behind by', 'Failures', 'Last error'],
    rows: items.map(({ partition, state, lag, lagMs, failures, error }) => ({
      id: String(partition),
      cells: [
        ...[String(partition), badge(...STATES[state]), count(lag), duration(lagMs || undefined)],
        ...[count(failures, 'bad'), errorExcerpt(error)],
      ],
    })),
    empty: { title: 'No partitions' },
    ...footer,
  };
  const stats = Object.entries({ Position: group.position, Lag: group.lag, 'Stopped partitions': group.stopped });
  return {
    title: group.name,
    trail: [link(TITLE, {}), link(stream, { stream })],
    actions: actionsOf(stream, group),
    blocks: [
      { kind: 'stats', stats: stats.map(([label, value]) => ({ label, value: count(value) })) },
      ...errorBlock('Last error', group.error, group.errorDetails),
      table,
    ],
  };
}

function actionsOf(stream: string, { name, stopped, partitions }: StreamGroupStatus): Action[] {
  const params = { stream, group: name };
  const hasFailed = partitions.some(({ state }) => state === 'stopped' || state === 'retrying');
  const skip = `Continue without the events that have stopped ${name}? They become dead letters.`;
  return [
    ...(hasFailed ? [{ label: 'Retry now', name: 'redrive', params }] : []),
    ...(stopped > 0 ? [{ label: 'Skip', name: 'skip', params, confirm: skip }] : []),
    {
      label: 'Seek',
      name: 'seek',
      params,
      confirm: `Move ${name}? It will handle events again, or never handle those that it passes over.`,
      fields: [{ name: 'to', label: 'earliest, latest, a position or a time', value: '', isRequired: true }],
    },
  ];
}

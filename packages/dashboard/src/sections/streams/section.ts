import type { Section, Shared } from '../../section.ts';
import type { Params, Row, Table, View } from '../../views.ts';
import { pageBy, pageOf } from '../paging.ts';
import { count, duration, errorExcerpt, group, link } from '../values.ts';
import { ACTIONS } from './actions.ts';
import { eventBlocks, eventIn, eventsTable } from './events.ts';
import { findInStreams, STREAM_SEARCHES } from './find.ts';
import { deadLettersView, groupBadges, groupView, isFailing, missingGroupView } from './group.ts';
import { streamHistory } from './history.ts';
import { outcomesTable } from './outcomes.ts';
import { type SelectedStream, streamIn, streamNames, TITLE } from './selection.ts';

export const streamsSection: Section = {
  id: 'streams',
  title: TITLE,
  isSupported: ({ backend }) => backend.streams !== undefined,
  async view(shared, params) {
    if (params['stream'] === undefined) return { title: TITLE, blocks: [await streamsTable(shared, params)] };
    if (params['group'] === undefined) return streamView(shared, await streamIn(shared, params), params);
    const stream = shared.stream(params['stream']);
    const status = await stream.status();
    const group = status?.groups.find(({ name }) => name === params['group']);
    if (status === undefined || group === undefined) return missingGroupView(shared, stream.name, params['group']);
    const selected = { stream, status, group };
    return params['show'] === 'dead' ? deadLettersView(shared, selected, params) : groupView(shared, selected, params);
  },
  actions: ACTIONS,
  searches: STREAM_SEARCHES,
  find: async (shared, term) => findInStreams(shared, await streamNames(shared), term),
};

async function streamsTable(shared: Shared, params: Params): Promise<Table> {
  const { items, footer } = pageOf(await streamNames(shared), params, (name) => [name]);
  const rows: Row[] = [];
  const statuses = await shared.admin.streamStatuses(items);
  for (const [index, name] of items.entries()) {
    const { events = 0, groups = [] } = statuses[index] ?? {};
    const lag = Math.max(0, ...groups.map(({ lag }) => lag));
    const stopped = groups.reduce((sum, { stopped }) => sum + stopped, 0);
    rows.push({
      id: name,
      cells: [link(name, { stream: name }), count(events), count(groups.length), count(lag), count(stopped, 'bad')],
    });
  }
  return {
    kind: 'table',
    title: 'Event streams',
    search: 'Search by name',
    columns: ['Stream', 'Events', 'Groups', 'Largest lag', 'Stopped partitions'],
    rows,
    empty: { title: 'No streams', hint: 'A stream appears here when it is first used.' },
    ...footer,
  };
}

async function streamView(shared: Shared, { stream, status }: SelectedStream, params: Params): Promise<View> {
  const { name, events, position, partitions, groups } = status;
  const here = { stream: name };
  if (params['event'] !== undefined) {
    const trail = [link(TITLE, {}), link(name, here)];
    const event = await eventIn(stream, params);
    const outcomes = await outcomesTable(shared, { stream, status }, event, params);
    return { title: params['event'], trail, blocks: eventBlocks(event, name, [outcomes]) };
  }
  const { items, footer } = pageBy('groups', groups, params);
  const rows: Row[] = [];
  const deadLetters = await shared.admin.streamStatuses(items.map((each) => stream.deadLetters(each.name).name));
  for (const [index, each] of items.entries()) {
    const to = { ...here, group: each.name };
    const dead = deadLetters[index]?.events ?? 0;
    rows.push({
      id: each.name,
      cells: [
        group(link(each.name, to), ...groupBadges(each)),
        count(each.position),
        count(each.lag),
        duration(each.lagMs || undefined),
        count(each.stopped, 'bad'),
        dead === 0 ? count(0) : link(dead.toLocaleString('en'), { ...to, show: 'dead' }),
        isFailing(each) ? errorExcerpt(each.error) : null,
      ],
    });
  }
  const groupsTable: Table = {
    kind: 'table',
    title: 'Groups',
    columns: ['Group', 'Position', 'Lag', 'Behind by', 'Stopped partitions', 'Dead letters', 'Error'],
    rows,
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
      await streamHistory(shared, stream, params),
      await eventsTable(stream, 'Events', here, params),
    ],
  };
}

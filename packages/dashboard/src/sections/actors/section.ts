import { type ActorGroup, type ActorProcess, inspectActors } from '@quorate/actors';
import { notFound, type Section } from '../../section.ts';
import type { Badge, Params, Table, View } from '../../views.ts';
import { pageBy, pageOf } from '../paging.ts';
import { badge, count, link, time } from '../values.ts';
import { actorActions, actorView, findActors, typeView } from './stored-actors.ts';

const TITLE = 'Actors';

const STATUSES: Readonly<Record<ActorProcess['status'], Badge>> = {
  joining: badge('Joining', 'neutral'),
  active: badge('Active', 'good'),
  client: badge('Client only', 'neutral'),
  leaving: badge('Leaving', 'warning'),
  isolated: badge('Isolated', 'bad'),
  expired: badge('Lease expired', 'bad'),
};

export const actorsSection: Section = {
  id: 'actors',
  title: TITLE,
  isSupported: ({ backend }) => backend.actors !== undefined,
  async view(shared, params) {
    if (params['type'] !== undefined)
      return params['id'] === undefined ? typeView(shared, params) : actorView(shared, params);
    const [groups, name] = [await inspectActors(shared), params['group']];
    if (name === undefined)
      return groups.length === 1
        ? groupView(groups[0]!, params)
        : { title: TITLE, blocks: [groupsTable(groups, params)] };
    const group = groups.find((each) => each.name === name);
    if (group === undefined) throw notFound(`There is no group of actors named ${name}.`);
    return { ...groupView(group, params), title: name, trail: [link(TITLE, {})] };
  },
  actions: actorActions,
  searches: {
    covered: 'The whole id of an actor, or part of the name of a type',
    omitted: 'the start of an id, which the page of a type searches, and states',
  },
  find: async (shared, term) => findActors(shared, await inspectActors(shared), term),
};

function totalsOf({ processes, shards }: ActorGroup) {
  const sum = (field: 'activeActors' | 'callsPerSecond'): number =>
    processes.reduce((total, each) => total + each[field], 0);
  const live = new Set(processes.filter(({ status }) => status !== 'expired').map(({ id }) => id));
  const unowned = shards.filter(({ owner }) => owner === undefined || !live.has(owner));
  return [
    count(processes.length),
    count(sum('activeActors')),
    rate(sum('callsPerSecond')),
    count(shards.length),
    count(unowned.length, 'bad'),
  ];
}

const TOTALS = ['Processes', 'Actors in memory', 'Calls per second', 'Shards', 'Unowned shards'];

const rate = (perSecond: number) => count(Number(perSecond.toFixed(perSecond < 10 ? 1 : 0)));

function groupsTable(groups: readonly ActorGroup[], params: Params): Table {
  const { items, footer } = pageOf(groups, params, ({ name }) => [name]);
  return {
    kind: 'table',
    title: 'Groups of actors',
    search: 'Search by name',
    columns: ['Group', ...TOTALS],
    rows: items.map((group) => ({
      id: group.name,
      cells: [link(group.name, { group: group.name }), ...totalsOf(group)],
    })),
    empty: { title: 'No actors yet', hint: 'Actors appear here once a process has called startActors().' },
    ...footer,
  };
}

function groupView(group: ActorGroup, params: Params): View {
  const addresses = new Map(group.processes.map(({ id, address }) => [id, address]));
  const addressOf = (id: string | undefined): string | undefined => id && (addresses.get(id) ?? id);
  const hot = pageBy('hot', group.hotActors, params);
  const hotActors: Table = {
    kind: 'table',
    title: 'Hot actors',
    columns: ['Type', 'Id', 'Calls per second', 'Queued calls', 'Shard', 'Process'],
    rows: hot.items.map(({ type, id, callsPerSecond, queued, shard, process }) => ({
      id: JSON.stringify([process, type, id]),
      cells: [
        type,
        link(id, { group: group.name, type, id }),
        rate(callsPerSecond),
        count(queued, 'warning'),
        String(shard),
        addressOf(process) ?? null,
      ],
    })),
    empty: { title: 'No recent calls', hint: 'Each process reports its busiest actors when it renews its lease.' },
    ...hot.footer,
  };
  const { items, footer } = pageOf(group.shards, params, ({ shard, owner }) => [String(shard), addressOf(owner)]);
  const shards: Table = {
    kind: 'table',
    title: 'Shards',
    search: 'Search by number or owner',
    columns: ['Shard', 'Owner', 'Generation', 'Moving to'],
    rows: items.map(({ shard, owner, generation, movingTo }) => ({
      id: String(shard),
      cells: [
        String(shard),
        addressOf(owner) ?? badge('No owner', 'bad'),
        { kind: 'code', text: String(generation) },
        addressOf(movingTo) ?? null,
      ],
    })),
    empty: { title: 'No shards' },
    ...footer,
  };
  const stats = totalsOf(group).map((value, position) => ({ label: TOTALS[position]!, value }));
  return {
    title: TITLE,
    blocks: [{ kind: 'stats', stats }, typesTable(group), processesTable(group), hotActors, shards],
  };
}

function typesTable({ name: group, types: names, processes }: ActorGroup): Table {
  return {
    kind: 'table',
    title: 'Types',
    columns: ['Type', 'Processes'],
    rows: names.map((type) => ({
      id: type,
      cells: [link(type, { group, type }), count(processes.filter(({ types }) => Object.hasOwn(types, type)).length)],
    })),
    empty: { title: 'No types', hint: 'A type appears here once a process has started it.' },
  };
}

const processesTable = ({ processes }: ActorGroup): Table => ({
  kind: 'table',
  title: 'Processes',
  columns: [
    'Address',
    'Status',
    'Shards',
    'Actors in memory',
    'Calls per second',
    'Subscriptions',
    'Types',
    'Lease renewed',
  ],
  rows: processes.map(
    ({ id, address, status, shards, activeActors, callsPerSecond, subscriptions, types, renewedAt }) => ({
      id,
      cells: [
        address,
        STATUSES[status],
        count(shards),
        count(activeActors),
        rate(callsPerSecond),
        count(subscriptions),
        Object.entries(types)
          .map(([type, version]) => `${type} v${version}`)
          .join(', '),
        time(renewedAt),
      ],
    }),
  ),
  empty: { title: 'No process is running' },
});

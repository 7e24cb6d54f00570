/** The views of the stored actors of a type, and of one actor. */

import {
  type ActorAddress,
  type ActorAdmin,
  type ActorDetails,
  type ActorGroup,
  type ActorMessage,
  type ActorSummary,
  actorAdmin,
} from '@quorate/actors';
import { formatErrorDetails, type ProcessTask } from '@quorate/engines/internal';
import { conflict, HttpError, type Matches, required, type Section, type Shared } from '../../section.ts';
import type { Action, Badge, Block, Link, Params, Table, View } from '../../views.ts';
import { processesRunning } from '../instances.ts';
import { numberedFooter, PAGE_ROWS, pageBy } from '../paging.ts';
import { findInEach, findNames, merged } from '../search.ts';
import {
  badge,
  count,
  counted,
  errorBlock,
  errorExcerpt,
  jsonBlock,
  jsonExcerpt,
  link,
  notice,
  time,
} from '../values.ts';

/** The listing has no cursor, so each page reads those before it. */
const PAGES_MAX = 40;

const STATUSES: Readonly<Record<ActorMessage['status'], Badge>> = {
  pending: badge('Pending', 'neutral'),
  failing: badge('Failing', 'bad'),
  deferred: badge('Deferred', 'bad'),
};

const adminOf = (shared: Shared, params: Params): ActorAdmin =>
  actorAdmin(shared, { group: required(params, 'group') });

/** An id has at most this many bytes. */
const ID_MAX_BYTES = 256;

export async function findActors(shared: Shared, groups: readonly ActorGroup[], id: string): Promise<Matches> {
  const types = groups.flatMap(({ name: group, types }) => types.map((type) => ({ group, type })));
  const actors = await findInEach(
    Buffer.byteLength(id) > ID_MAX_BYTES ? [] : types,
    'actor types',
    async ({ group, type }) => {
      const actor = await actorAdmin(shared, { group }).get(type, id);
      const match = {
        type: 'Actor',
        name: id,
        to: { group, type, id },
        within: type,
        detail: jsonExcerpt(actor?.state),
      };
      return { matches: actor === undefined ? [] : [match] };
    },
  );
  const named = groups.map(({ name: group, types }) => findNames(types, id, 'Actor type', (type) => ({ group, type })));
  return merged(actors, ...named);
}

export const actorActions: NonNullable<Section['actions']> = {
  delete: {
    async run(shared, params) {
      const [type, id] = [required(params, 'type'), required(params, 'id')];
      if (!(await adminOf(shared, params).delete(type, id)))
        throw conflict('This actor no longer has anything stored.');
      return `Deleted ${type} ${id}.`;
    },
  },
  drop: {
    async run(shared, params) {
      const [type, id, message] = [required(params, 'type'), required(params, 'id'), required(params, 'message')];
      if (!(await adminOf(shared, params).dropMessage(type, id, message)))
        throw conflict('This actor no longer has the message.');
      return 'Dropped the message.';
    },
  },
};

export async function typeView(shared: Shared, params: Params): Promise<View> {
  const [group, type, page] = [required(params, 'group'), required(params, 'type'), Number(params['page'] ?? 1)];
  if (!Number.isInteger(page) || page < 1 || page > PAGES_MAX)
    throw new HttpError(400, `The page must be an integer from 1 to ${PAGES_MAX}, not ${params['page']}.`);
  const found: ActorSummary[] = [];
  for await (const actor of adminOf(shared, params).list(type, { prefix: params['search'] ?? '' }))
    if (found.push(actor) > page * PAGE_ROWS) break;
  const hasMore = found.length > page * PAGE_ROWS;
  const table: Table = {
    kind: 'table',
    title: 'Stored actors',
    search: 'Search by the start of the id',
    columns: ['Id', 'Shard', 'Version', 'State bytes', 'Alarms', 'Undelivered messages'],
    rows: found.slice((page - 1) * PAGE_ROWS, page * PAGE_ROWS).map((actor) => ({
      id: actor.id,
      cells: [
        link(actor.id, { group, type, id: actor.id }),
        String(actor.shard),
        count(actor.version),
        count(actor.sizeBytes),
        count(actor.alarmCount),
        count(actor.outboxCount + actor.deferredCount, actor.deferredCount > 0 ? 'bad' : 'warning'),
      ],
    })),
    empty: { title: 'No stored actors', hint: 'An actor appears here once a call has used its state.' },
    note: hasMore && page === PAGES_MAX ? 'Search to find the others.' : undefined,
    ...numberedFooter(page, hasMore && page < PAGES_MAX),
  };
  return { title: type, trail: [link('Actors', { group })], blocks: [...(await failing(shared, group, type)), table] };
}

type Failure = NonNullable<ProcessTask['failure']>;

/** Returns what each host of a type has reported about its failing actors. */
async function failuresOf(shared: Shared, group: string, type: string): Promise<Failure[]> {
  const isHost = (task: ProcessTask): boolean => task.kind === 'actors' && task.name === group && task.part === type;
  const tasks = ((await processesRunning(shared, isHost)) ?? []).flatMap(({ tasks }) => tasks.filter(isHost));
  return tasks.flatMap(({ failure }) => failure ?? []);
}

const examplesIn = (failures: readonly Failure[]): Omit<Failure, 'count'>[] =>
  failures.flatMap((failure) => [failure, ...(failure.others ?? [])]);

/** Returns failing messages to an actor that are still stored with their senders, as far as its host has named those. */
async function incoming(
  shared: Shared,
  params: Params,
  group: string,
  { type, id }: ActorAddress,
): Promise<ActorMessage[]> {
  const messages: ActorMessage[] = [];
  for (const { example, sender } of examplesIn(await failuresOf(shared, group, type)))
    if (example === id && sender !== undefined && !(sender.type === type && sender.id === id))
      messages.push(...((await adminOf(shared, params).get(sender.type, sender.id))?.messages ?? []));
  return messages.filter(({ status, to }) => status === 'failing' && to.type === type && to.id === id);
}

/** Shows the failing actors that the hosts have named. */
async function failing(shared: Shared, group: string, type: string): Promise<Block[]> {
  const failures = await failuresOf(shared, group, type);
  if (failures.length === 0) return [];
  const total = failures.reduce((sum, failure) => sum + failure.count, 0);
  const errors = new Map(examplesIn(failures).map(({ example = '', error }) => [example, error]));
  return [
    {
      kind: 'table',
      title: `${counted(total, 'actor')} with failing messages or alarms${errors.size < total ? ', such as' : ''}`,
      columns: ['Id', 'Error'],
      rows: Array.from(errors, ([id, error]) => ({
        id,
        cells: [link(id, { group, type, id }), errorExcerpt(error)],
      })),
      empty: { title: 'None' },
    },
  ];
}

export async function actorView(shared: Shared, params: Params): Promise<View> {
  const [group, type, id] = [required(params, 'group'), required(params, 'type'), required(params, 'id')];
  const actor = await adminOf(shared, params).get(type, id);
  const heading = { title: id, trail: [link('Actors', { group }), link(type, { group, type })] };
  const messages = [...(await incoming(shared, params, group, { type, id })), ...(actor?.messages ?? [])];
  const { errorDetails } =
    [...messages, ...(actor?.alarms ?? [])].find((each) => each.errorDetails !== undefined) ?? {};
  const undelivered = [
    messagesTable(group, messages, params),
    ...errorBlock('Details of the first error', errorDetails && formatErrorDetails(errorDetails)),
  ];
  if (actor === undefined)
    return { ...heading, blocks: [notice('This actor has no state and no alarms.', 'neutral'), ...undelivered] };
  const remove: Action = {
    label: 'Delete',
    name: 'delete',
    params: { group, type, id },
    confirm: `Delete the state, alarms and undelivered messages of ${type} ${id}, including what it stores until you confirm? This cannot be undone.`,
    facts: [
      ['State bytes', count(actor.sizeBytes)],
      ['Alarms', count(actor.alarms.length)],
      ['Messages', count(actor.messages.length)],
    ],
    goTo: { group, type },
  };
  return {
    ...heading,
    actions: [remove],
    blocks: [
      {
        kind: 'facts',
        facts: [
          ['Shard', String(actor.shard)],
          ['State version', count(actor.version)],
          ['State bytes', count(actor.sizeBytes)],
        ],
      },
      ...jsonBlock('State', actor.state),
      alarmsTable(actor, params),
      ...undelivered,
    ],
  };
}

function alarmsTable({ alarms }: ActorDetails, params: Params): Table {
  const { items, footer } = pageBy('alarms', alarms, params);
  return {
    kind: 'table',
    title: 'Alarms',
    columns: ['Alarm', 'Id', 'Runs', 'Argument', 'Failures', 'Error'],
    rows: items.map(({ name, id, runAt, argument, failures, error }) => ({
      id: JSON.stringify([name, id]),
      cells: [name, id ?? null, time(runAt), jsonExcerpt(argument), count(failures, 'bad'), errorExcerpt(error)],
    })),
    empty: { title: 'No alarms' },
    ...footer,
  };
}

function messagesTable(group: string, messages: readonly ActorMessage[], params: Params): Table {
  const { items, footer } = pageBy('page', messages, params);
  const linkTo = (actor: ActorAddress): Link => link(`${actor.type} ${actor.id}`, { group, ...actor });
  return {
    kind: 'table',
    title: 'Undelivered messages',
    columns: ['Status', 'From', 'To', 'Method', 'Arguments', 'Failures', 'Error'],
    rows: items.map((message) => ({
      id: message.id,
      cells: [
        STATUSES[message.status],
        linkTo(message.from),
        linkTo(message.to),
        message.method,
        jsonExcerpt(message.args),
        count(message.failures, 'bad'),
        errorExcerpt(message.error),
      ],
      actions: [
        {
          label: 'Drop',
          name: 'drop',
          params: { group, ...(message.status === 'deferred' ? message.to : message.from), message: message.id },
          confirm: `Drop the message ${message.method}? It will not be retried.`,
        },
      ],
    })),
    empty: { title: 'No undelivered messages' },
    ...footer,
  };
}

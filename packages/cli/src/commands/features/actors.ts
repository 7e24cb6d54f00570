import { type ActorAdmin, type ActorDetails, type ActorSummary, actorAdmin, inspectActors } from '@quorate/actors';
import type { Coordinator, ListOptions } from '@quorate/engines';
import { toJsonText } from '@quorate/engines/internal';
import { type Command, Option } from 'commander';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { wholeNumber } from '../support/arguments.ts';
import { withoutControls, writeError } from '../support/output.ts';
import { type Action, engineCommand, type ListingFlags, listed, tableOf } from './engine-command.ts';

const LIMIT_DEFAULT = 100;

const adminOf = (shared: Coordinator<never>, time: ListOptions, { group }: ListingFlags): ActorAdmin =>
  actorAdmin(shared, { group, ...time });

const missing = (type: string, id: string): Error =>
  new Error(`the actor ${type}/${id} has nothing stored; quorate actors list ${type} lists those that have`);

function describe({ type, id, shard, version, sizeBytes, state, alarms, messages }: ActorDetails): string {
  const stateText = toJsonText(state, 2)?.split('\n').map(withoutControls).join('\n');
  const alarmTable = listed(['ALARM', 'ID', 'RUNS AT', 'ARGUMENT', 'FAILURES', 'ERROR'], alarms, (alarm) => {
    return [alarm.name, alarm.id, alarm.runAt, toJsonText(alarm.argument), alarm.failures, alarm.error];
  });
  const messageTable = listed(['MESSAGE', 'STATUS', 'FROM', 'TO', 'CALL', 'FAILURES', 'ERROR'], messages, (message) => {
    const [from, to] = [message.from, message.to].map((address) => `${address.type}/${address.id}`);
    const call = `${message.method}(${toJsonText(message.args).slice(1, -1)})`;
    return [message.id, message.status, from, to, call, message.failures, message.error];
  });
  return [
    withoutControls(`${type}/${id}, in shard ${shard}`),
    stateText === undefined ? 'No stored state.' : `State (version ${version}, ${sizeBytes} bytes):\n${stateText}`,
    alarms.length === 0 ? 'No alarms.' : tableOf(alarmTable).trimEnd(),
    messages.length === 0 ? 'No undelivered messages.' : tableOf(messageTable).trimEnd(),
  ].join('\n\n');
}

const actions: readonly Action[] = [
  {
    name: 'list',
    arguments: ['<type>'],
    description: 'list the stored actors of a type',
    isLong: true,
    hasLimit: true,
    async run(shared, [type], time, flags) {
      const { limit = LIMIT_DEFAULT } = flags;
      const actors: ActorSummary[] = [];
      for await (const actor of adminOf(shared, time, flags).list(type!)) if (actors.push(actor) > limit) break;
      if (actors.length > limit) writeError(`quorate: there are more than ${limit} actors: raise --limit\n`);
      if (actors.length === 0)
        writeError(`quorate: the type ${type} has no stored actors; quorate actors lists the types\n`);
      const head = ['ID', 'SHARD', 'VERSION', 'BYTES', 'ALARMS', 'UNDELIVERED'];
      const table = listed(
        head,
        actors.slice(0, limit),
        ({ id, shard, version, sizeBytes, alarmCount, outboxCount, deferredCount }) => {
          return [id, shard, version, sizeBytes, alarmCount, outboxCount + deferredCount];
        },
      );
      return { message: tableOf(table).trimEnd(), object: {}, objects: table.objects };
    },
  },
  {
    name: 'show',
    arguments: ['<type>', '<id>'],
    description: "show an actor's state, alarms and undelivered messages",
    isLong: true,
    async run(shared, [type, id], time, flags) {
      const actor = await adminOf(shared, time, flags).get(type!, id!);
      if (actor === undefined) throw missing(type!, id!);
      return { message: describe(actor), object: actor };
    },
  },
  {
    name: 'delete',
    arguments: ['<type>', '<id | --all>'],
    description: "delete an actor's state, alarms and undelivered messages",
    isLong: true,
    async run(shared, [type, id], time, flags) {
      const admin = adminOf(shared, time, flags);
      if (id !== undefined) {
        if (!(await admin.delete(type!, id))) throw missing(type!, id);
        return { message: withoutControls(`actor ${type}/${id}: deleted`), object: { type, id, count: 1 } };
      }
      const onProgress = (count: number): unknown =>
        process.stderr.isTTY && writeError(`quorate: deleted ${count} so far\n`);
      const count = await admin.deleteAll(type!, { onProgress });
      if (count === 0) throw new Error(`the type ${type} has no stored actors`);
      return { message: `type ${type}: deleted ${count} actor${count === 1 ? '' : 's'}`, object: { type, count } };
    },
  },
  {
    name: 'drop',
    arguments: ['<type>', '<id>', '<message>'],
    description: 'drop a message that show lists for this actor, and deliver those behind it',
    isLong: true,
    async run(shared, [type, id, message], time, flags) {
      if (!(await adminOf(shared, time, flags).dropMessage(type!, id!, message!)))
        throw new Error(`the actor ${type}/${id} has no message ${message}; quorate actors show lists its messages`);
      return { message: withoutControls(`actor ${type}/${id}: dropped ${message}`), object: { type, id, message } };
    },
  },
];

export function actorsCommand(): Command {
  return engineCommand({
    name: 'actors',
    description: 'list the processes and shards of durable actors, or list, show and delete actors',
    argument: ['view', 'processes (default), shards or hot'],
    examples: [
      'quorate actors --engine postgres://app@db.example/shop',
      'quorate actors hot',
      'quorate actors shards --json',
      'quorate actors list cart',
      'quorate actors show cart ann',
    ],
    options: () => [
      new Option('--group <name>', 'the group of actors (default: all for a view, "default" for an action)'),
      new Option('--limit <count>', `the most actors to list (default: ${LIMIT_DEFAULT})`).argParser(wholeNumber(1)),
    ],
    allFlag: 'delete every actor of the type',
    actions,
    async ask(shared, view = 'processes', time, flags) {
      const action = actions.find(({ name }) => name === view);
      if (action !== undefined) throw new SettingsError(`usage: quorate actors ${view} ${action.arguments.join(' ')}`);
      if (!['processes', 'shards', 'hot'].includes(view))
        throw new SettingsError(`the view must be processes, shards or hot, not ${view}`);
      const groups = (await inspectActors(shared, time)).filter(({ name }) => name === (flags.group ?? name));
      const all = <T>(itemsOf: (group: (typeof groups)[number]) => readonly T[]): (T & { group: string })[] =>
        groups.flatMap((group) => itemsOf(group).map((item) => ({ group: group.name, ...item })));
      if (view === 'shards')
        return listed(
          ['GROUP', 'SHARD', 'OWNER', 'GENERATION', 'MOVING TO'],
          all(({ shards }) => shards),
          ({ group, shard, owner, generation, movingTo }) => [group, shard, owner, generation, movingTo],
        );
      if (view === 'hot')
        return listed(
          ['GROUP', 'TYPE', 'ID', 'CALLS/S', 'QUEUED', 'SHARD', 'PROCESS'],
          all(({ hotActors }) => hotActors),
          (hot) => [hot.group, hot.type, hot.id, hot.callsPerSecond, hot.queued, hot.shard, hot.process],
        );
      return listed(
        ['GROUP', 'PROCESS', 'ADDRESS', 'STATUS', 'SHARDS', 'ACTORS', 'CALLS/S', 'TYPES'],
        all(({ processes }) => processes),
        ({ group, id, address, status, shards, activeActors, callsPerSecond, types }) => {
          const versions = Object.entries(types).map(([type, version]) => `${type}@${version}`);
          const listensOn = status === 'client' ? '-' : address;
          return [group, id, listensOn, status, shards, activeActors, callsPerSecond, versions.join()];
        },
      );
    },
  });
}

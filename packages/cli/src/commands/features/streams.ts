import { once } from 'node:events';
import type { Coordinator, ListOptions, Stream, StreamEvent, StreamStart, StreamStatus } from '@quorate/engines';
import { toJsonText } from '@quorate/engines/internal';
import { Option } from 'commander';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { wholeNumber } from '../support/arguments.ts';
import { withoutControls, writeOutput } from '../support/output.ts';
import { type Action, type Listing, listed, tableOf } from './engine-command.ts';

const TAIL_DEFAULT = 10;

/** A mistyped name must not create a stream or a group. */
async function existing(
  shared: Coordinator<never>,
  [name, group]: readonly string[],
  time: ListOptions,
): Promise<{ stream: Stream; status: StreamStatus }> {
  const stream = shared.stream(name!, time);
  const status = await stream.status();
  if (status === undefined) throw new Error(`there is no stream ${name}; quorate streams lists the streams`);
  if (group !== undefined && !status.groups.some((each) => each.name === group))
    throw new Error(`stream ${name} has no group ${group}; quorate streams groups ${name} lists its groups`);
  return { stream, status };
}

const groupsOf = ({ groups }: StreamStatus): ReturnType<typeof listed> =>
  listed(['GROUP', 'POSITION', 'LAG', 'SECONDS BEHIND', 'STOPPED', 'LAST ERROR'], groups, (group) => {
    return [group.name, group.position, group.lag, Math.round(group.lagMs / 1000), group.stopped, group.error];
  });

function startOf(text: string): StreamStart {
  if (text === 'earliest' || text === 'latest') return text;
  if (/^[1-9]\d*$/.test(text)) return Number(text);
  if (/^\d{4}-\d\d-\d\d/.test(text) && !Number.isNaN(Date.parse(text))) return new Date(text);
  throw new SettingsError(
    `<to> must be earliest, latest, a position from 1 or a time such as 2030-01-31T12:00Z, not ${text}`,
  );
}

function lineOf({ position, time, key, body, failure }: StreamEvent): string {
  const fields = [String(position), time.toISOString(), key, toJsonText(body), ...(failure ? [failure.error] : [])];
  return fields.map(withoutControls).join('  ');
}

const tail: Action = {
  name: 'tail',
  arguments: ['<name>'],
  description: 'print the last events, and with --follow those that arrive until Ctrl-C',
  isLong: true,
  hasLimit: true,
  async run(shared, args, time, { limit = TAIL_DEFAULT, follow = false, json }) {
    const { stream, status } = await existing(shared, args, time);
    const interrupted = new AbortController();
    process.once('SIGINT', () => interrupted.abort());
    const after = limit < status.events ? status.position - limit : undefined;
    for await (const event of stream.inspect({ after, follow, signal: interrupted.signal })) {
      if (!follow && event.position > status.position) break;
      if (!writeOutput(`${json ? toJsonText(event) : lineOf(event)}\n`)) await once(process.stdout, 'drain');
    }
    return { message: '', object: {}, objects: [] };
  },
};

function resuming(name: 'redrive' | 'skip', description: string, state: string): Action {
  return {
    name,
    arguments: ['<name>', '<group>'],
    description,
    isLong: true,
    async run(shared, args, time) {
      const [{ stream }, group] = [await existing(shared, args, time), args[1]!];
      const count = await stream[name](group);
      if (count === 0) throw new Error(`group ${group} of stream ${stream.name} has no ${state} partition`);
      const message = `stream ${stream.name}: group ${group} continues in ${count} partition${count === 1 ? '' : 's'}`;
      return { message, object: { name: stream.name, group, count } };
    },
  };
}

const actions: readonly Action[] = [
  tail,
  {
    name: 'groups',
    arguments: ['<name>'],
    description: 'show the position, lag and last error of each group',
    isLong: true,
    async run(shared, args, time) {
      const table = groupsOf((await existing(shared, args, time)).status);
      return { message: tableOf(table).trimEnd(), object: {}, objects: table.objects };
    },
  },
  {
    name: 'seek',
    arguments: ['<name>', '<group>', '<to>'],
    description: 'move a group to earliest, latest, a position or a time',
    isLong: true,
    async run(shared, args, time) {
      const [group, to] = [args[1]!, startOf(args[2]!)];
      const { stream } = await existing(shared, args, time);
      await stream.seek(group, to);
      const { position, lag } = (await stream.groups()).find(({ name }) => name === group)!;
      const message = `stream ${stream.name}: group ${group} is after position ${position}, with a lag of ${lag}`;
      return { message, object: { name: stream.name, group, position, lag } };
    },
  },
  resuming('redrive', 'retry the failed events of a group now', 'stopped or retrying'),
  resuming('skip', 'dead-letter the events that have stopped a group, and continue', 'stopped'),
  {
    name: 'remove-group',
    arguments: ['<name>', '<group>'],
    description: 'delete a group, so that retention no longer waits for it',
    isLong: true,
    async run(shared, args, time) {
      const [{ stream }, group] = [await existing(shared, args, time), args[1]!];
      await stream.removeGroup(group);
      return { message: `stream ${stream.name}: removed group ${group}`, object: { name: stream.name, group } };
    },
  },
];

export const streams: Listing = {
  name: 'streams',
  description: 'list the event streams and the lag of their groups, print events, or move a group',
  argument: ['name', 'list the groups of this stream'],
  examples: [
    'quorate streams --engine postgres://app@db.example/shop',
    'quorate streams groups orders',
    'quorate streams tail orders --follow',
    'quorate streams seek orders totals earliest',
    'quorate streams tail orders/dead/mail',
  ],
  options: () => [
    new Option('--limit <count>', `how many past events tail prints (default: ${TAIL_DEFAULT})`).argParser(
      wholeNumber(0),
    ),
    new Option('-f, --follow', 'make tail wait for new events'),
  ],
  actions,
  async ask(shared, name, time) {
    const isList = name === undefined || (name === 'list' && (await shared.stream(name, time).status()) === undefined);
    if (!isList) return groupsOf((await existing(shared, [name], time)).status);
    const head = ['NAME', 'PARTITIONS', 'EVENTS', 'POSITION', 'GROUPS', 'LARGEST LAG', 'STOPPED'];
    return listed(head, await shared.streams(time), ({ name, partitions, events, position, groups }) => {
      const stopped = groups.reduce((sum, group) => sum + group.stopped, 0);
      return [name, partitions, events, position, groups.length, Math.max(0, ...groups.map(({ lag }) => lag)), stopped];
    });
  },
};

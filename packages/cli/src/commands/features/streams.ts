import { once } from 'node:events';
import {
  type Coordinator,
  EngineError,
  type ListOptions,
  type Stream,
  type StreamEvent,
  type StreamStart,
  type StreamStatus,
} from '@quorate/engines';
import { toJsonText } from '@quorate/engines/internal';
import { definedOnly } from '@quorate/patterns/base';
import { Option } from 'commander';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { wholeNumber } from '../support/arguments.ts';
import { withoutControls, writeOutput } from '../support/output.ts';
import { parseTime } from '../support/times.ts';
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
  listed(['GROUP', 'POSITION', 'LAG', 'SECONDS BEHIND', 'PAUSED', 'STOPPED', 'LAST ERROR'], groups, (group) => {
    return [
      group.owner === undefined
        ? group.name
        : `${group.name} (${group.owner.role} of ${group.owner.kind} ${group.owner.name})`,
      group.position,
      group.lag,
      Math.round(group.lagMs / 1000),
      group.paused ? 'yes' : 'no',
      group.stopped,
      group.error,
    ];
  });

function startOf(text: string): StreamStart {
  if (text === 'earliest' || text === 'latest') return text;
  if (/^[1-9]\d*$/.test(text)) return Number(text);
  const time = parseTime(text);
  if (time !== undefined) return time;
  throw new SettingsError(
    `<to> must be earliest, latest, a position from 1 or a time such as 2030-01-31T12:00Z, not ${text}`,
  );
}

function lineOf({ position, time, key, version, body, failure }: StreamEvent): string {
  const fields = [String(position), time.toISOString(), key, ...(version > 0 ? [`v${version}`] : []), toJsonText(body)];
  if (failure !== undefined) fields.push(failure.error);
  return fields.map(withoutControls).join('  ');
}

/** Returns the position before the last `limit` events, or undefined if the stream keeps no more than those. */
async function tailStart(
  stream: Stream,
  status: StreamStatus,
  limit: number,
  key?: string,
): Promise<number | undefined> {
  if (key === undefined) return limit < status.events ? status.position - limit : undefined;
  let from: number | undefined = status.position;
  for (let left = limit; left > 0 && from !== undefined;) {
    const page = await stream.browse({ key, from, reverse: true, limit: Math.min(left, 1000) });
    left -= page.events.length;
    from = page.next;
  }
  return from;
}

const tail: Action = {
  name: 'tail',
  arguments: ['<name>'],
  description: 'print the last events, and with --follow those that arrive until Ctrl-C',
  isLong: true,
  hasLimit: true,
  flags: ['key', 'follow'],
  async run(shared, args, time, { limit = TAIL_DEFAULT, follow = false, key, json }) {
    const { stream, status } = await existing(shared, args, time);
    const interrupted = new AbortController();
    process.once('SIGINT', () => interrupted.abort());
    const after = await tailStart(stream, status, limit, key);
    const options = { after, follow, signal: interrupted.signal, ...(key !== undefined && { key }) };
    for await (const event of stream.inspect(options)) {
      if (!follow && event.position > status.position) break;
      if (!writeOutput(`${json ? toJsonText(event) : lineOf(event)}\n`)) await once(process.stdout, 'drain');
    }
    return { message: '', object: {}, objects: [] };
  },
};

/** Names the events that only `--position` skips. */
async function retryingHint(stream: Pick<Stream, 'blocked'>, group: string): Promise<string> {
  const positions = (await stream.blocked(group)).flatMap(({ event }) => event?.position ?? []);
  return positions.length === 0
    ? ''
    : `: to skip an event that is being retried, pass --position ${positions.join(' or ')}`;
}

function resuming(name: 'redrive' | 'skip', description: string, state: string): Action {
  return {
    name,
    arguments: ['<name>', '<group>'],
    description,
    isLong: true,
    flags: ['position'],
    async run(shared, args, time, { position }) {
      const { stream } = await existing(shared, args, time);
      const group = args[1]!;
      const count = await stream[name](group, definedOnly({ position }));
      const where = position === undefined ? '' : ` at position ${position}`;
      if (count === 0) {
        const hint = name === 'skip' && position === undefined ? await retryingHint(stream, group) : '';
        throw new Error(`group ${group} of stream ${stream.name} has no ${state} partition${where}${hint}`);
      }
      const message = `stream ${stream.name}: group ${group} continues in ${count} partition${count === 1 ? '' : 's'}`;
      return { message, object: { name: stream.name, group, count } };
    },
  };
}

function pausing(name: 'pause' | 'resume', description: string): Action {
  return {
    name,
    arguments: ['<name>', '<group>'],
    description,
    isLong: true,
    async run(shared, args, time) {
      const { stream } = await existing(shared, args, time);
      const group = args[1]!;
      await stream[name](group);
      const object = { name: stream.name, group, paused: name === 'pause' };
      return { message: `stream ${stream.name}: ${name}d group ${group}`, object };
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
    flags: ['skipUnhandled'],
    async run(shared, args, time, { skipUnhandled }) {
      const [group, to] = [args[1]!, startOf(args[2]!)];
      const { stream } = await existing(shared, args, time);
      const { position, lag } = await stream.seek(group, to, { skipUnhandled }).catch((error: unknown) => {
        if (!(error instanceof EngineError && error.reason === 'seek-skips-events')) throw error;
        throw new Error(`${error.message} (--skip-unhandled)`, { cause: error });
      });
      const message = `stream ${stream.name}: group ${group} is after position ${position}, with a lag of ${lag}`;
      return { message, object: { name: stream.name, group, position, lag } };
    },
  },
  pausing('pause', 'pause a group in all processes'),
  pausing('resume', 'resume a paused group'),
  {
    name: 'blocked',
    arguments: ['<name>', '<group>'],
    description: 'show the events that a group is retrying or has stopped at',
    isLong: true,
    async run(shared, args, time) {
      const { stream } = await existing(shared, args, time);
      const head = ['PARTITION', 'STATE', 'POSITION', 'KEY', 'FAILURES', 'ERROR'];
      const table = listed(head, await stream.blocked(args[1]!), ({ partition, state, event, failures, error }) => {
        return [partition, state, event?.position, event?.key, failures, error];
      });
      return { message: tableOf(table).trimEnd(), object: {}, objects: table.objects };
    },
  },
  resuming('redrive', 'retry the failed events of a group now', 'stopped or retrying'),
  resuming('skip', 'dead-letter the events that have stopped a group, or the failing one at --position', 'stopped'),
  {
    name: 'remove-group',
    arguments: ['<name>', '<group>'],
    description: 'delete a group and its dead letters, so that retention no longer waits for it',
    isLong: true,
    async run(shared, args, time) {
      const [{ stream }, group] = [await existing(shared, args, time), args[1]!];
      await stream.removeGroup(group);
      return { message: `stream ${stream.name}: removed group ${group}`, object: { name: stream.name, group } };
    },
  },
  {
    name: 'delete',
    arguments: ['<name>'],
    description: 'delete a stream with its events, groups and dead letters',
    isLong: true,
    async run(shared, args, time) {
      const { stream, status } = await existing(shared, args, time);
      await stream.delete();
      return { message: `deleted stream ${stream.name}`, object: { name: stream.name, events: status.events } };
    },
  },
];

export const streams: Listing = {
  name: 'streams',
  description: 'list the event streams and the lag of their groups, print events, control a group, or delete a stream',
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
    new Option('--key <key>', 'make tail print only the events of this key'),
    new Option('--position <position>', 'redrive or skip only this event, if it still blocks its partition').argParser(
      wholeNumber(1),
    ),
    new Option('--skip-unhandled', 'let a seek that replays some partitions pass over unhandled events in others'),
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

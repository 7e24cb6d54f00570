import type { Client } from '../../context.ts';
import { toBinary } from '../../data/keyspace.ts';
import { ErrorReply, OK, type Reply } from '../../resp/reply.ts';
import { type CommandContext, type Commands, syntaxError } from '../command.ts';

type Subcommand = (args: readonly string[], context: CommandContext) => Reply;

const ignore: Subcommand = () => OK;

const SUBCOMMANDS: Readonly<Record<string, Subcommand>> = {
  ID: (_args, { id }) => id,
  GETNAME: (_args, { name }) => (name === '' ? null : name),
  SETNAME: ([name = ''], context) => {
    context.name = clientName(name);
    return OK;
  },
  SETINFO: ignore,
  'NO-EVICT': ignore,
  'NO-TOUCH': ignore,
  INFO: (_args, context) => `${format(context, context.gateway.nowMs)}\n`,
  LIST: (args, { gateway }) =>
    [...gateway.clients.values()]
      .filter(listFilter(args))
      .map((client) => `${format(client, gateway.nowMs)}\n`)
      .join(''),
  KILL: kill,
  REPLY: ([how = ''], context) => {
    const repliesToSkip = { ON: 0, OFF: Number.POSITIVE_INFINITY, SKIP: 2 }[how.toUpperCase()];
    if (repliesToSkip === undefined) throw syntaxError();
    context.repliesToSkip = repliesToSkip;
    return OK;
  },
};

export const clients: Commands = {
  CLIENT: {
    arity: -2,
    run: ([word, ...args], context) => {
      const name = toBinary(word!).toUpperCase();
      const subcommand = Object.hasOwn(SUBCOMMANDS, name) ? SUBCOMMANDS[name] : undefined;
      if (subcommand !== undefined) return subcommand(args.map(toBinary), context);
      throw new ErrorReply(
        `ERR unknown subcommand '${name.slice(0, 40)}': CLIENT supports ${Object.keys(SUBCOMMANDS).join(', ')}`,
      );
    },
  },
};

/** Validates a client name, which must not break the format of `CLIENT LIST`. */
export function clientName(name: string): string {
  if (/[^!-~]/.test(name))
    throw new ErrorReply('ERR Client names cannot contain spaces, newlines or special characters.');
  return name;
}

/** Fields that describe Redis internals. Some clients fail if they are missing. */
const PLACEHOLDER_FIELDS = {
  ...{ fd: -1, flags: 'N', ssub: 0, multi: -1, 'qbuf-free': 0, 'argv-mem': 0, 'multi-mem': 0 },
  ...{ obl: 0, oll: 0, 'tot-mem': 0, redir: -1 },
};

function format(client: Client, nowMs: number): string {
  const seconds = (connectedAtMs: number): number => Math.floor((nowMs - connectedAtMs) / 1000);
  const { id, address, name, user, version, counts, inputBytes, outputBytes, lastCommand } = client;
  const fields = {
    ...{ id, addr: address, name, age: seconds(client.connectedAtMs), idle: seconds(client.lastCommandAtMs), db: 0 },
    ...{
      sub: counts.channel,
      psub: counts.pattern,
      qbuf: inputBytes,
      omem: outputBytes,
      cmd: lastCommand.toLowerCase(),
      user,
      resp: version,
    },
    ...PLACEHOLDER_FIELDS,
  };
  return Object.entries(fields)
    .map(([field, value]) => `${field}=${value}`)
    .join(' ');
}

type Filter = (client: Client) => boolean;

function listFilter([condition, ...values]: readonly string[]): Filter {
  if (condition === undefined) return () => true;
  if (condition.toUpperCase() === 'TYPE' && values.length === 1) return ofType(values[0]!);
  if (condition.toUpperCase() === 'ID' && values.length > 0) return ({ id }) => values.includes(String(id));
  throw syntaxError();
}

/** The types `master`, `replica` and `slave` are valid but match no client. */
function ofType(given: string): Filter {
  const type = given.toLowerCase();
  if (!['normal', 'pubsub', 'master', 'replica', 'slave'].includes(type))
    throw new ErrorReply(`ERR Unknown client type '${given.slice(0, 40)}'`);
  return ({ counts }) => type === (counts.channel + counts.pattern > 0 ? 'pubsub' : 'normal');
}

/** Takes either a single `host:port` (the legacy form) or filters that must all match. */
function kill(args: readonly string[], context: CommandContext): Reply {
  const { clients } = context.gateway;
  const isLegacyForm = args.length === 1;
  const words = isLegacyForm ? ['ADDR', args[0]!, 'SKIPME', 'no'] : [...args];
  let found = [...clients.values()];
  let skipsSelf = true;
  for (let at = 0; at < words.length; at += 2) {
    const [condition, value] = [words[at]!.toUpperCase(), words[at + 1]];
    if (value === undefined) throw syntaxError();
    if (condition === 'ID') found = found.filter(({ id }) => String(id) === value);
    else if (condition === 'ADDR') found = found.filter(({ address }) => address === value);
    else if (condition === 'USER') found = found.filter(({ user }) => user === value);
    else if (condition === 'TYPE') found = found.filter(ofType(value));
    else if (condition === 'SKIPME' && /^(yes|no)$/i.test(value)) skipsSelf = value.toLowerCase() === 'yes';
    else throw syntaxError();
  }
  if (skipsSelf) found = found.filter((client) => client !== context);
  for (const client of found) client.disconnect();
  if (!isLegacyForm) return found.length;
  return found.length > 0 ? OK : new ErrorReply('ERR No such client');
}

import type { Client } from '../../context.ts';
import { nameOf } from '../../data/keyspace.ts';
import { OK, Refusal, type Reply } from '../../resp/reply.ts';
import { type Caller, type Commands, syntaxError } from '../command.ts';

type Subcommand = (args: readonly string[], caller: Caller) => Reply;

const quiet: Subcommand = () => OK;

const SUBCOMMANDS: Readonly<Record<string, Subcommand>> = {
  ID: (_args, { id }) => id,
  GETNAME: (_args, { name }) => (name === '' ? null : name),
  SETNAME: ([name = ''], caller) => {
    caller.name = clientName(name);
    return OK;
  },
  SETINFO: quiet,
  'NO-EVICT': quiet,
  'NO-TOUCH': quiet,
  INFO: (_args, caller) => `${shown(caller, caller.port.nowMs)}\n`,
  LIST: (args, { port }) =>
    [...port.clients.values()]
      .filter(listed(args))
      .map((client) => `${shown(client, port.nowMs)}\n`)
      .join(''),
  KILL: kill,
  REPLY: ([how = ''], caller) => {
    const muted = { ON: 0, OFF: Number.POSITIVE_INFINITY, SKIP: 2 }[how.toUpperCase()];
    if (muted === undefined) throw syntaxError();
    caller.muted = muted;
    return OK;
  },
};

export const clients: Commands = {
  CLIENT: {
    arity: -2,
    run: ([what, ...args], caller) => {
      const name = nameOf(what!).toUpperCase();
      const subcommand = Object.hasOwn(SUBCOMMANDS, name) ? SUBCOMMANDS[name] : undefined;
      if (subcommand !== undefined) return subcommand(args.map(nameOf), caller);
      throw new Refusal(
        `ERR unknown subcommand '${name.slice(0, 40)}': there are ${Object.keys(SUBCOMMANDS).join(', ')}`,
      );
    },
  },
};

/** Throws for one that would garble the list of clients. */
export function clientName(name: string): string {
  if (/[^!-~]/.test(name)) throw new Refusal('ERR the name of a client has no spaces, line ends or special characters');
  return name;
}

/** Of Redis's insides. Its clients fail where they are missing. */
const NOT_KEPT = {
  ...{ fd: -1, flags: 'N', ssub: 0, multi: -1, 'qbuf-free': 0, 'argv-mem': 0, 'multi-mem': 0 },
  ...{ obl: 0, oll: 0, 'tot-mem': 0, redir: -1 },
};

function shown(client: Client, nowMs: number): string {
  const seconds = (sinceMs: number): number => Math.floor((nowMs - sinceMs) / 1000);
  const { id, address, name, user, version, counts, heldBytes, owedBytes, lastCommand } = client;
  const facts = {
    ...{ id, addr: address, name, age: seconds(client.sinceMs), idle: seconds(client.lastMs), db: 0 },
    ...{
      sub: counts.channel,
      psub: counts.pattern,
      qbuf: heldBytes,
      omem: owedBytes,
      cmd: lastCommand.toLowerCase(),
      user,
      resp: version,
    },
    ...NOT_KEPT,
  };
  return Object.entries(facts)
    .map(([fact, value]) => `${fact}=${value}`)
    .join(' ');
}

type Filter = (client: Client) => boolean;

function listed([condition, ...values]: readonly string[]): Filter {
  if (condition === undefined) return () => true;
  if (condition.toUpperCase() === 'TYPE' && values.length === 1) return ofType(values[0]!);
  if (condition.toUpperCase() === 'ID' && values.length > 0) return ({ id }) => values.includes(String(id));
  throw syntaxError();
}

/** No client is a master or a replica here. */
function ofType(given: string): Filter {
  const type = given.toLowerCase();
  if (!['normal', 'pubsub', 'master', 'replica', 'slave'].includes(type))
    throw new Refusal(`ERR Unknown client type '${given.slice(0, 40)}'`);
  return ({ counts }) => type === (counts.channel + counts.pattern > 0 ? 'pubsub' : 'normal');
}

/** `host:port` alone as in old versions, or conditions that must all hold. */
function kill(args: readonly string[], caller: Caller): Reply {
  const { clients } = caller.port;
  const isOld = args.length === 1;
  const words = isOld ? ['ADDR', args[0]!, 'SKIPME', 'no'] : [...args];
  let found = [...clients.values()];
  let sparesCaller = true;
  for (let at = 0; at < words.length; at += 2) {
    const [condition, value] = [words[at]!.toUpperCase(), words[at + 1]];
    if (value === undefined) throw syntaxError();
    if (condition === 'ID') found = found.filter(({ id }) => String(id) === value);
    else if (condition === 'ADDR') found = found.filter(({ address }) => address === value);
    else if (condition === 'USER') found = found.filter(({ user }) => user === value);
    else if (condition === 'TYPE') found = found.filter(ofType(value));
    else if (condition === 'SKIPME' && /^(yes|no)$/i.test(value)) sparesCaller = value.toLowerCase() === 'yes';
    else throw syntaxError();
  }
  if (sparesCaller) found = found.filter((client) => client !== caller);
  for (const client of found) client.leave();
  if (!isOld) return found.length;
  return found.length > 0 ? OK : new Refusal('ERR No such client');
}

import { nameOf, textOf } from '../../data/keyspace.ts';
import { OK, Push, Refusal, type Reply, Status } from '../../resp/reply.ts';
import { type Caller, type Commands, syntaxError } from '../command.ts';
import { VERSION } from '../version.ts';
import { clientName } from './clients.ts';

export const connection: Commands = {
  PING: {
    arity: -1,
    run: ([message, ...more], { version, subscriptions }) => {
      if (more.length > 0) throw new Refusal("ERR wrong number of arguments for 'ping' command");
      if (version === 2 && subscriptions.count > 0) return new Push(['pong', message ?? '']);
      return message ?? new Status('PONG');
    },
  },
  ECHO: { arity: 2, run: ([message]) => message! },
  AUTH: {
    arity: -2,
    isOpen: true,
    isAwaited: true,
    run: async ([first, second, ...more], { login }) => {
      if (more.length > 0) throw syntaxError();
      await login.enter(second && textOf(nameOf(first!)), textOf(nameOf(second ?? first!)));
      return OK;
    },
  },
  HELLO: { arity: -1, isOpen: true, isAwaited: true, run: hello },
  QUIT: {
    arity: -1,
    isImmediate: true,
    isOpen: true,
    run: (_args, caller) => {
      caller.leave();
      return OK;
    },
  },
  RESET: {
    arity: 1,
    isImmediate: true,
    isOpen: true,
    run: (_args, caller) => {
      caller.subscriptions.clear();
      caller.port.monitors.delete(caller);
      caller.transaction.end();
      caller.login.leave();
      caller.name = '';
      caller.version = 2;
      caller.muted = 0;
      return new Status('RESET');
    },
  },
  SELECT: {
    arity: 2,
    run: ([index]) =>
      nameOf(index!) === '0' ? OK : new Refusal('ERR there is one database here, 0: give keys a prefix instead'),
  },
};

async function hello([version, ...options]: readonly Uint8Array[], caller: Caller): Promise<Reply> {
  const wanted = version === undefined ? String(caller.version) : nameOf(version);
  if (wanted !== '2' && wanted !== '3') throw new Refusal('NOPROTO unsupported protocol version');
  const [texts, rest] = [options.map(nameOf), { name: caller.name }];
  while (texts.length > 0) {
    const option = texts.shift()!.toUpperCase();
    if (option === 'AUTH' && texts.length >= 2)
      await caller.login.enter(textOf(texts.shift()!), textOf(texts.shift()!));
    else if (option === 'SETNAME' && texts.length >= 1) rest.name = clientName(texts.shift()!);
    else throw syntaxError();
  }
  const { objection } = caller.login;
  if (objection !== undefined) throw objection;
  caller.name = rest.name;
  caller.version = Number(wanted) as 2 | 3;
  return new Map<string, Reply>([
    ['server', 'redis'],
    ['version', VERSION],
    ['proto', caller.version],
    ['id', caller.id],
    ['mode', 'standalone'],
    ['role', 'master'],
    ['modules', []],
  ]);
}

import { textOf, toBinary } from '../../data/keyspace.ts';
import { ErrorReply, OK, Push, type Reply, Status } from '../../resp/reply.ts';
import { type CommandContext, type Commands, syntaxError } from '../command.ts';
import { VERSION } from '../version.ts';
import { clientName } from './clients.ts';

export const connection: Commands = {
  PING: {
    arity: -1,
    run: ([message, ...extra], { version, subscriptions }) => {
      if (extra.length > 0) throw new ErrorReply("ERR wrong number of arguments for 'ping' command");
      if (version === 2 && subscriptions.count > 0) return new Push(['pong', message ?? '']);
      return message ?? new Status('PONG');
    },
  },
  ECHO: { arity: 2, run: ([message]) => message! },
  AUTH: {
    arity: -2,
    allowsAnonymous: true,
    blocksConnection: true,
    run: async ([first, second, ...extra], { login }) => {
      if (extra.length > 0) throw syntaxError();
      await login.authenticate(second && textOf(toBinary(first!)), textOf(toBinary(second ?? first!)));
      return OK;
    },
  },
  HELLO: { arity: -1, allowsAnonymous: true, blocksConnection: true, run: hello },
  QUIT: {
    arity: -1,
    runsInMulti: true,
    allowsAnonymous: true,
    run: (_args, context) => {
      context.disconnect();
      return OK;
    },
  },
  RESET: {
    arity: 1,
    runsInMulti: true,
    allowsAnonymous: true,
    run: (_args, context) => {
      context.subscriptions.clear();
      context.gateway.monitors.delete(context);
      context.transaction.end();
      context.login.reset();
      context.name = '';
      context.version = 2;
      context.repliesToSkip = 0;
      return new Status('RESET');
    },
  },
  SELECT: {
    arity: 2,
    run: ([index]) =>
      toBinary(index!) === '0' ? OK : new ErrorReply('ERR only database 0 exists: use key prefixes instead'),
  },
};

async function hello([version, ...options]: readonly Uint8Array[], context: CommandContext): Promise<Reply> {
  const wanted = version === undefined ? String(context.version) : toBinary(version);
  if (wanted !== '2' && wanted !== '3') throw new ErrorReply('NOPROTO unsupported protocol version');
  const [texts, rest] = [options.map(toBinary), { name: context.name }];
  while (texts.length > 0) {
    const option = texts.shift()!.toUpperCase();
    if (option === 'AUTH' && texts.length >= 2)
      await context.login.authenticate(textOf(texts.shift()!), textOf(texts.shift()!));
    else if (option === 'SETNAME' && texts.length >= 1) rest.name = clientName(texts.shift()!);
    else throw syntaxError();
  }
  const { denial } = context.login;
  if (denial !== undefined) throw denial;
  context.name = rest.name;
  context.version = Number(wanted) as 2 | 3;
  return new Map<string, Reply>([
    ['server', 'redis'],
    ['version', VERSION],
    ['proto', context.version],
    ['id', context.id],
    ['mode', 'standalone'],
    ['role', 'master'],
    ['modules', []],
  ]);
}

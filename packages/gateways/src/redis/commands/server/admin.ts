/** Commands that administration and monitoring tools send. */

import type { GatewayContext } from '../../context.ts';
import { compileGlob, patternsCost } from '../../data/glob.ts';
import { toBinary } from '../../data/keyspace.ts';
import { toInteger } from '../../data/numbers.ts';
import { ErrorReply, OK, type Reply } from '../../resp/reply.ts';
import { type CommandContext, type Commands, syntaxError } from '../command.ts';
import { infoOf } from './info.ts';

export const admin: Commands = {
  INFO: {
    arity: -1,
    run: (sections, context) =>
      infoOf(
        context,
        sections.map((name) => toBinary(name).toLowerCase()),
      ),
  },
  TIME: {
    arity: 1,
    run: (_args, { gateway }) => {
      const nowMs = Math.floor(gateway.nowMs);
      return [String(Math.floor(nowMs / 1000)), String((nowMs % 1000) * 1000)];
    },
  },
  ROLE: { arity: 1, run: () => ['master', 0, []] },
  WAIT: {
    arity: 3,
    run: ([count, timeout], { gateway }) => {
      if (toInteger(timeout!) < 0) throw new ErrorReply('ERR timeout is negative');
      toInteger(count!);
      // Every acknowledged write has already been replicated.
      return gateway.copies() - 1;
    },
  },
  CONFIG: { arity: -2, cost: patternsCost, run: config },
  LATENCY: { arity: -2, run: ([subcommand]) => (toBinary(subcommand!).toUpperCase() === 'RESET' ? 0 : []) },
  SLOWLOG: {
    arity: -2,
    run: ([subcommand]) => ({ LEN: 0, RESET: OK })[toBinary(subcommand!).toUpperCase()] ?? [],
  },
  MONITOR: {
    arity: 1,
    run: (_args, context) => {
      context.gateway.monitors.add(context);
      return OK;
    },
  },
  ACL: {
    arity: -2,
    run: ([subcommand], { user }) => {
      if (toBinary(subcommand!).toUpperCase() === 'WHOAMI') return user;
      throw new ErrorReply('ERR users are managed by the cluster: see `quorate user` and `quorate role`');
    },
  },
};

const settingsOf = ({ connectionsMax, consistent }: GatewayContext): ReadonlyMap<string, string> =>
  new Map([
    ['save', ''],
    ['appendonly', 'no'],
    ['databases', '1'],
    ['maxclients', String(connectionsMax ?? 10_000)],
    ['maxmemory', '0'],
    ['maxmemory-policy', 'noeviction'],
    ['notify-keyspace-events', ''],
    ['timeout', '0'],
    // A Quorate extension.
    ['consistent-prefixes', consistent?.prefixes.join(' ') ?? ''],
  ]);

function config([subcommand, ...args]: readonly Uint8Array[], { gateway }: CommandContext): Reply {
  switch (toBinary(subcommand!).toUpperCase()) {
    case 'GET': {
      if (args.length === 0) throw syntaxError();
      const wanted = args.map((pattern) => compileGlob(toBinary(pattern).toLowerCase()));
      return new Map([...settingsOf(gateway)].filter(([name]) => wanted.some((matches) => matches(name))));
    }
    case 'RESETSTAT':
      return OK;
    default:
      throw new ErrorReply('ERR settings cannot be changed while a node runs: see `quorate serve --help`');
  }
}

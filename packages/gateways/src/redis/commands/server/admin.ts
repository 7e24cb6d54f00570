/** What tools ask a server. */

import type { Port } from '../../context.ts';
import { globOf } from '../../data/glob.ts';
import { nameOf } from '../../data/keyspace.ts';
import { wholeNumberOf } from '../../data/numbers.ts';
import { OK, Refusal, type Reply } from '../../resp/reply.ts';
import { type Caller, type Commands, syntaxError } from '../command.ts';
import { infoOf } from './info.ts';

export const operation: Commands = {
  INFO: {
    arity: -1,
    run: (sections, caller) =>
      infoOf(
        caller,
        sections.map((name) => nameOf(name).toLowerCase()),
      ),
  },
  TIME: {
    arity: 1,
    run: (_args, { port }) => {
      const nowMs = Math.floor(port.nowMs);
      return [String(Math.floor(nowMs / 1000)), String((nowMs % 1000) * 1000)];
    },
  },
  ROLE: { arity: 1, run: () => ['master', 0, []] },
  WAIT: {
    arity: 3,
    run: ([count, timeout], { port }) => {
      if (wholeNumberOf(timeout!) < 0) throw new Refusal('ERR timeout is negative');
      wholeNumberOf(count!);
      // Whatever was answered is there already.
      return port.copies() - 1;
    },
  },
  CONFIG: { arity: -2, run: config },
  LATENCY: { arity: -2, run: ([what]) => (nameOf(what!).toUpperCase() === 'RESET' ? 0 : []) },
  SLOWLOG: {
    arity: -2,
    run: ([what]) => ({ LEN: 0, RESET: OK })[nameOf(what!).toUpperCase()] ?? [],
  },
  MONITOR: {
    arity: 1,
    run: (_args, caller) => {
      caller.port.monitors.add(caller);
      return OK;
    },
  },
  ACL: {
    arity: -2,
    run: ([what], { user }) => {
      if (nameOf(what!).toUpperCase() === 'WHOAMI') return user;
      throw new Refusal('ERR users are those of the cluster: see `quorate user` and `quorate role`');
    },
  },
};

const settingsOf = ({ connectionsMax, consistent }: Port): ReadonlyMap<string, string> =>
  new Map([
    ['save', ''],
    ['appendonly', 'no'],
    ['databases', '1'],
    ['maxclients', String(connectionsMax ?? 10_000)],
    ['maxmemory', '0'],
    ['maxmemory-policy', 'noeviction'],
    ['notify-keyspace-events', ''],
    ['timeout', '0'],
    // Not one of Redis's.
    ['consistent-prefixes', consistent?.prefixes.join(' ') ?? ''],
  ]);

function config([what, ...args]: readonly Uint8Array[], { port }: Caller): Reply {
  switch (nameOf(what!).toUpperCase()) {
    case 'GET': {
      if (args.length === 0) throw syntaxError();
      const wanted = args.map((pattern) => globOf(nameOf(pattern).toLowerCase()));
      return new Map([...settingsOf(port)].filter(([name]) => wanted.some((matches) => matches(name))));
    }
    case 'RESETSTAT':
      return OK;
    default:
      throw new Refusal('ERR settings are given when a node starts: see `quorate serve --help`');
  }
}

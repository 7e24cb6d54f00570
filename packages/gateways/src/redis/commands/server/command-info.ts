import { nameOf } from '../../data/keyspace.ts';
import { NO_LIST, Refusal, type Reply, Status } from '../../resp/reply.ts';
import type { Command, Commands } from '../command.ts';
import { keySpecOf, keysAmong } from '../key-specs.ts';

/** `COMMAND`: what there is, for clients that complete names or look for keys. */
export function description(table: () => Commands): Commands {
  const all = (): Commands =>
    Object.fromEntries(Object.entries(table()).filter(([, { isRefused }]) => isRefused !== true));
  const run = ([what, ...args]: readonly Uint8Array[]): Reply => {
    const names = args.map((name) => nameOf(name).toUpperCase());
    switch (what === undefined ? 'INFO' : nameOf(what).toUpperCase()) {
      case 'COUNT':
        return Object.keys(all()).length;
      case 'LIST':
        if (args.length > 0) throw new Refusal('ERR COMMAND LIST has no FILTERBY here');
        return Object.keys(all()).map((name) => name.toLowerCase());
      case 'INFO':
        return (names.length === 0 ? Object.keys(all()) : names).map((name) => entryOf(name, all()[name]));
      case 'DOCS':
        // Of their texts there are none here.
        return new Map(
          names.filter((name) => all()[name] !== undefined).map((name) => [name.toLowerCase(), new Map()]),
        );
      case 'GETKEYS': {
        const spec = keySpecOf(names[0] ?? '');
        const keys = spec && keysAmong(spec, args.slice(1));
        if (keys === undefined || keys.length === 0) throw new Refusal('ERR The command has no key arguments');
        return [...keys];
      }
      default:
        throw new Refusal('ERR of COMMAND there are COUNT, LIST, INFO, DOCS and GETKEYS');
    }
  };
  return { COMMAND: { arity: -1, run } };
}

function entryOf(name: string, command: Command | undefined): Reply {
  if (command === undefined) return NO_LIST;
  const spec = keySpecOf(name);
  // Clients of a cluster take the channel of such a command for its key.
  const flag = /^PUB|SUBSCRIBE$/.test(name) ? 'pubsub' : spec?.flag;
  const flags = flag === undefined ? [] : [flag];
  const isMovable = spec?.counted !== undefined;
  return [
    name.toLowerCase(),
    command.arity,
    [...flags, ...(isMovable ? ['movablekeys'] : [])].map((flag) => new Status(flag)),
    spec?.first ?? 0,
    spec?.last ?? 0,
    spec?.step ?? 0,
    [],
    [],
    [],
    [],
  ];
}

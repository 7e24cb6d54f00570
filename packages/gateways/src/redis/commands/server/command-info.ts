import { toBinary } from '../../data/keyspace.ts';
import { ErrorReply, NULL_ARRAY, type Reply, Status } from '../../resp/reply.ts';
import { ELEMENT_WRITE } from '../../work/cost.ts';
import type { Command, Commands } from '../command.ts';
import { extractKeys, keySpecOf } from '../key-specs.ts';

/** Defines `COMMAND`, which clients use to complete names and to locate keys. */
export function commandInfo(table: () => Commands): Commands {
  let supported: Commands | undefined;
  const all = (): Commands =>
    (supported ??= Object.fromEntries(
      Object.entries(table()).filter(([, { isUnsupported }]) => isUnsupported !== true),
    ));
  const run = ([subcommand, ...args]: readonly Uint8Array[]): Reply => {
    const names = args.map((name) => toBinary(name).toUpperCase());
    switch (subcommand === undefined ? 'INFO' : toBinary(subcommand).toUpperCase()) {
      case 'COUNT':
        return Object.keys(all()).length;
      case 'LIST':
        if (args.length > 0) throw new ErrorReply('ERR COMMAND LIST does not support FILTERBY');
        return Object.keys(all()).map((name) => name.toLowerCase());
      case 'INFO':
        return (names.length === 0 ? Object.keys(all()) : names).map((name) => entryOf(name, all()[name]));
      case 'DOCS':
        // Commands have no documentation here, so each entry is empty.
        return new Map(
          names.filter((name) => all()[name] !== undefined).map((name) => [name.toLowerCase(), new Map()]),
        );
      case 'GETKEYS': {
        const spec = keySpecOf(names[0] ?? '');
        const keys = spec && extractKeys(spec, args.slice(1));
        if (keys === undefined || keys.length === 0) throw new ErrorReply('ERR The command has no key arguments');
        return [...keys];
      }
      default:
        throw new ErrorReply('ERR unknown subcommand: COMMAND supports COUNT, LIST, INFO, DOCS and GETKEYS');
    }
  };
  return { COMMAND: { arity: -1, cost: (args) => args.length * ELEMENT_WRITE, run } };
}

function entryOf(name: string, command: Command | undefined): Reply {
  if (command === undefined) return NULL_ARRAY;
  const spec = keySpecOf(name);
  // Cluster clients route commands with this flag by their channel.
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

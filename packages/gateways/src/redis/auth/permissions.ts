/** What a command needs to be permitted, while the cluster has users: for keys and channels alike the keys of the cluster that begin with `redis/`. */
import { extractKeys, keySpecOf, scanPattern } from '../commands/key-specs.ts';
import { toBinary } from '../data/keyspace.ts';

export interface Permission {
  /** Writing asks for reading too: its answers tell what was there. */
  readonly access: 'read' | 'write';
  readonly name: string;
  /** All that begins with the name. */
  readonly isPrefix: boolean;
}

/** For whoever has said who he is. Not `CONFIG`: what it tells is the same everywhere. */
const KEYLESS_COMMANDS: ReadonlySet<string> = new Set([
  ...['PING', 'ECHO', 'SELECT', 'MULTI', 'EXEC', 'DISCARD', 'UNWATCH', 'UNSUBSCRIBE', 'PUNSUBSCRIBE'],
  ...['COMMAND', 'INFO', 'TIME', 'ROLE', 'WAIT', 'CLUSTER', 'READONLY', 'READWRITE', 'ASKING', 'CONFIG', 'LATENCY'],
  ...['SLOWLOG', 'ACL', 'SCRIPT'],
]);
/** Of `CLIENT`: what is about others. */
const ADMIN_SUBCOMMANDS = /^(LIST|KILL)$/i;
const ALL: Permission = { access: 'read', name: '', isPrefix: true };

/** Undefined: only root may. */
export function requiredPermissions(command: string, args: readonly Uint8Array[]): readonly Permission[] | undefined {
  const names = args.map(toBinary);
  switch (command) {
    case 'CLIENT':
      return ADMIN_SUBCOMMANDS.test(names[0] ?? '') ? undefined : [];
    case 'KEYS':
      return [patternPermission(names[0]!)];
    case 'SCAN':
      return [patternPermission(scanPattern(names.slice(1)))];
    case 'DBSIZE':
    case 'RANDOMKEY':
    case 'PUBSUB':
      return [ALL];
    case 'FLUSHDB':
    case 'FLUSHALL':
      return [{ ...ALL, access: 'write' }];
    case 'PUBLISH':
      return [{ access: 'write', name: names[0]!, isPrefix: false }];
    case 'SUBSCRIBE':
      return names.map((name) => ({ access: 'read', name, isPrefix: false }));
    case 'PSUBSCRIBE':
      return names.map(patternPermission);
  }
  const spec = keySpecOf(command);
  if (spec === undefined) return KEYLESS_COMMANDS.has(command) ? [] : undefined;
  const access = spec.reads ? 'read' : 'write';
  return extractKeys(spec, args).map((key) => ({ access, name: toBinary(key), isPrefix: false }));
}

/** What a pattern begins with, up to the first letter that stands for others. */
export function patternPermission(pattern: string): Permission {
  return { access: 'read', name: /^[^*?[\\]*/.exec(pattern)![0], isPrefix: true };
}

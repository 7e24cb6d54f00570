/**
 * Maps commands to the permissions that they need. Keys and channels are both checked as cluster keys under `redis/`.
 */
import { extractKeys, keySpecOf, scanPattern } from '../commands/key-specs.ts';
import { toBinary } from '../data/keyspace.ts';

export interface Permission {
  /** Write access includes read access, because the replies of writes reveal data. */
  readonly access: 'read' | 'write';
  readonly name: string;
  /** Whether the permission covers every key that starts with `name`. */
  readonly isPrefix: boolean;
}

/** Commands that any authenticated user may run. `CONFIG` is safe because it reveals no data and changes nothing. */
const KEYLESS_COMMANDS: ReadonlySet<string> = new Set([
  ...['PING', 'ECHO', 'SELECT', 'MULTI', 'EXEC', 'DISCARD', 'UNWATCH', 'UNSUBSCRIBE', 'PUNSUBSCRIBE'],
  ...['COMMAND', 'INFO', 'TIME', 'ROLE', 'WAIT', 'CLUSTER', 'READONLY', 'READWRITE', 'ASKING', 'CONFIG', 'LATENCY'],
  ...['SLOWLOG', 'ACL', 'SCRIPT'],
]);
/** The `CLIENT` subcommands that affect or reveal other clients. */
const ADMIN_SUBCOMMANDS = /^(LIST|KILL)$/i;
/** The commands whose permissions depend on arguments other than keys. */
const NAMES_ARGUMENTS: ReadonlySet<string> = new Set(['CLIENT', 'KEYS', 'SCAN', 'PUBLISH', 'SUBSCRIBE', 'PSUBSCRIBE']);
const ALL: Permission = { access: 'read', name: '', isPrefix: true };

/** Returns undefined if only `root` may run the command. */
export function requiredPermissions(command: string, args: readonly Uint8Array[]): readonly Permission[] | undefined {
  const names = NAMES_ARGUMENTS.has(command) ? args.slice(0, command === 'PUBLISH' ? 1 : undefined).map(toBinary) : [];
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

/** Returns read permission for the literal prefix of a glob pattern. */
export function patternPermission(pattern: string): Permission {
  return { access: 'read', name: /^[^*?[\\]*/.exec(pattern)![0], isPrefix: true };
}

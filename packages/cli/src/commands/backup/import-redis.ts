/** `import --from-redis`: copies keys from a Redis server to the Redis port of a node. */
import { loginOf } from 'quorate/internal/client/login';
import { SettingsError } from 'quorate/internal/config/settings-error';
import type { ClientTlsFlags } from 'quorate/internal/config/tls-settings';
import { RedisConnection } from '../../transfer/redis-connection.ts';
import { copyRedis, type RedisCopied } from '../../transfer/redis-copy.ts';
import { ownTls } from '../../transfer/sides.ts';
import { formatBytes } from '../cluster/status.ts';
import { pluralize } from '../support/pluralize.ts';
import { Progress } from '../support/terminal.ts';

interface ImportRedisFlags extends ClientTlsFlags {
  readonly fromRedis: string;
  readonly toRedis: string;
  readonly prefix: string;
  readonly dryRun: boolean;
  readonly continue: boolean;
  readonly follow: boolean;
  readonly users: boolean;
  readonly json: boolean;
  /** In seconds. */
  readonly timeout: number;
  readonly user?: string | undefined;
  readonly passwordFile?: string | undefined;
}

/** Runs the import, and resolves with the report to print. */
export async function importRedis(flags: ImportRedisFlags, signal: AbortSignal): Promise<string> {
  const other = (['continue', 'follow', 'users'] as const).find((name) => flags[name]);
  if (other !== undefined)
    throw new SettingsError(
      `--${other} applies only to etcd: an import from Redis copies all keys, and can be run again at any time`,
    );
  const timeoutMs = flags.timeout * 1000;
  using source = await RedisConnection.open(flags.fromRedis, { signal, timeoutMs });
  const login = loginOf(flags, process.env);
  const tls = await ownTls(flags);
  using target = flags.dryRun
    ? undefined
    : await RedisConnection.open(flags.toRedis, { signal, timeoutMs, login, tls });
  using progress = new Progress();
  const copied = await copyRedis({
    ...{ source, target, signal, prefix: flags.prefix },
    progress: ({ keys, bytes }, total) =>
      progress.show(() => `${keys} of ${pluralize(total, 'key')}, ${formatBytes(bytes)}`),
  });
  return flags.json ? jsonOf(copied) : textOf(copied, flags.dryRun);
}

const jsonOf = ({ left, databases, ...counts }: RedisCopied): string =>
  JSON.stringify({ ...counts, left: Object.fromEntries(left), databases: Object.fromEntries(databases) });

function textOf(
  { keys, bytes, left, tooLarge, databases, isOfCluster, isBehind }: RedisCopied,
  isDryRun: boolean,
): string {
  const others = [...left].map(([type, count]) => `${count} of type ${type}`).join(', ');
  const omitted = others === '' ? '' : `; skipped as unsupported: ${others}`;
  return [
    `${isDryRun ? 'would copy' : 'copied'} ${pluralize(keys, 'key')} (${formatBytes(bytes)})${omitted}`,
    ...tooLarge.map(
      (key) =>
        `skipped ${JSON.stringify(key)}: a string or element is limited to 64 MB, or 7 MiB under a consistent prefix`,
    ),
    ...[...databases].map(
      ([number, count]) =>
        `skipped ${pluralize(count, 'key')} in database ${number}: append /${number} to the URL to import ${count === 1 ? 'it' : 'them'}`,
    ),
    ...(isOfCluster ? ['skipped the keys on other nodes of that Redis cluster: import from each of its masters'] : []),
    ...(isBehind
      ? ['keys may be missing, because that replica is not in sync with its master: import from the master']
      : []),
  ].join('\n');
}

/** `import` and `export`: copy data between a running cluster and etcd, or from Redis. */

import type { Client } from '@quorate/cluster/client';
import { EtcdData, EtcdUsers } from '@quorate/engines/etcd';
import { type Command, Option } from 'commander';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { type EtcdFlags, etcdAt, ownAddress } from '../../transfer/sides.ts';
import { type TransferOutcome, transfer } from '../../transfer/transfer.ts';
import { type CopiedUsers, copyUsers } from '../../transfer/users.ts';
import { formatBytes } from '../cluster/status.ts';
import { writeError } from '../support/output.ts';
import { Progress } from '../support/terminal.ts';
import { type ClientFlags, clientCommand, print, withClient } from '../support/with-client.ts';

const SHOW_MS = 200;
/** The Redis port of the first node of `quorate dev`. */
const OWN_REDIS = 'redis://127.0.0.1:7413';

type Direction = 'import' | 'export';

/** The commands that finish setting up copied users in the target, for each direction. */
const COMMANDS = {
  import: { password: 'quorate user password NAME', enable: 'quorate auth enable' },
  export: { password: 'etcdctl user passwd NAME', enable: 'etcdctl auth enable' },
} as const;

interface TransferFlags extends ClientFlags, EtcdFlags {
  readonly fromEtcd?: string;
  readonly fromRedis?: string;
  readonly toRedis?: string;
  readonly toEtcd?: string;
  readonly prefix: string;
  readonly dryRun: boolean;
  readonly continue: boolean;
  readonly follow: boolean;
  readonly users: boolean;
  readonly json: boolean;
}

const option = (flags: string, help: string, variable: string): Option => new Option(flags, help).env(variable);

function transferCommand(name: Direction, description: string, etcd: string): Command {
  const example = `quorate ${name} --${etcd} http://10.0.0.9:2379`;
  const target = name === 'import' ? 'this cluster' : 'etcd';
  const command = clientCommand(name, description, [
    `${example} --dry-run   # show what would be copied`,
    `${example} --follow    # copy, then replicate changes until Ctrl-C`,
    ...(name === 'import' ? ['quorate import --from-redis redis://10.0.0.9:6379'] : []),
  ]);
  const urls = 'comma-separated etcd URLs, such as http://host:2379';
  if (name === 'export') command.requiredOption(`--${etcd} <urls>`, urls);
  else
    command
      .option(`--${etcd} <urls>`, urls)
      .addOption(
        option(
          '--from-redis <url>',
          'Redis server to import from: redis://host:6379, or rediss:// for TLS',
          'QUORATE_FROM_REDIS',
        ),
      )
      .addOption(
        new Option('--to-redis <url>', 'Redis URL of the node that receives the keys from --from-redis').default(
          OWN_REDIS,
        ),
      );
  return command
    .option('--prefix <text>', 'copy only keys with this prefix', '')
    .option('--dry-run', 'count what would be copied, without writing', false)
    .option('--continue', `resume an interrupted copy; deletes keys that exist only in ${target}`, false)
    .option('--follow', 'keep replicating changes until Ctrl-C, while clients switch over', false)
    .option('--users', 'also copy users and roles; their passwords must be set again', false)
    .option('--json', 'print the result as JSON', false)
    .addOption(option('--etcd-ca <file>', 'CA certificates for an etcd that uses TLS', 'ETCDCTL_CACERT'))
    .addOption(option('--etcd-cert <file>', 'client certificate for etcd', 'ETCDCTL_CERT'))
    .addOption(option('--etcd-key <file>', 'private key of --etcd-cert', 'ETCDCTL_KEY'))
    .addOption(option('--etcd-user <name>', 'etcd user; the password is read from ETCDCTL_PASSWORD', 'ETCDCTL_USER'))
    .addOption(new Option('--etcd-password-file <file>', 'file that contains the etcd password').hideHelp())
    .action(async (flags: TransferFlags) => {
      if (name === 'import' && flags.fromEtcd === undefined) {
        process.exitCode = await fromRedis(flags);
        return;
      }
      process.exitCode = await withClient(flags, (client, signal) => run(name, flags, client, signal));
    });
}

async function fromRedis(flags: TransferFlags): Promise<number> {
  const { fromRedis, toRedis = OWN_REDIS } = flags;
  if (fromRedis === undefined) throw new SettingsError('no source given: pass --from-etcd or --from-redis with a URL');
  const interrupted = new AbortController();
  process.once('SIGINT', () => interrupted.abort());
  try {
    // Only this command loads the Redis client.
    const { importRedis } = await import('./import-redis.ts');
    print(await importRedis({ ...flags, fromRedis, toRedis }, interrupted.signal));
    return 0;
  } catch (error) {
    if (!interrupted.signal.aborted) throw error;
    writeError('quorate: interrupted; the keys copied so far are kept. Run the command again to copy all keys\n');
    return 130;
  }
}

async function run(name: Direction, flags: TransferFlags, client: Client, signal: AbortSignal): Promise<number> {
  const urls = (flags.fromEtcd ?? flags.toEtcd)!;
  const etcd = { at: await etcdAt(urls, flags), name: `etcd at ${urls}` };
  const own = { at: await ownAddress(client, flags, signal), name: 'this cluster' };
  const [source, target] = name === 'import' ? [etcd, own] : [own, etcd];
  const names = { source: source.name, target: target.name };
  const notice = (text: string): void => writeError(`quorate: ${text}\n`);
  let users: CopiedUsers | undefined;
  using progress = new Progress();
  let reached: bigint | undefined;
  // Progress output is throttled, so redraw on a timer. Otherwise the latest revision might never be shown.
  const shown = setInterval(() => {
    if (reached !== undefined) progress.show(() => `copied up to revision ${reached}`);
  }, SHOW_MS);
  try {
    const outcome = await transfer({
      ...{ source: new EtcdData(source.at), target: new EtcdData(target.at), names, notice },
      range: rangeOf(flags.prefix),
      ownLeaseId: (id) => id,
      ...{ resume: flags.continue, dryRun: flags.dryRun, follow: flags.follow, signal },
      async begin() {
        users = await copyUsers(new EtcdUsers(source.at), new EtcdUsers(target.at), {
          ...{ names, notice, commands: COMMANDS[name] },
          ...{ wanted: flags.users, resume: flags.continue, dryRun: flags.dryRun },
        });
      },
      progress: ({ keys, bytes }, total) => progress.show(() => `${keys} of ${total} keys, ${formatBytes(bytes)}`),
      onCaughtUp(revision) {
        if (flags.follow && reached === undefined && !flags.json)
          print(`in sync at revision ${revision}; replicating changes until Ctrl-C`);
        reached = revision;
      },
    });
    print(flags.json ? jsonOf(outcome, users) : textOf(outcome, flags.dryRun));
    return outcome.isBehind ? 130 : 0;
  } catch (error) {
    if (!signal.aborted) throw error;
    writeError('quorate: interrupted; the keys copied so far are kept. Resume with --continue\n');
    return 130;
  } finally {
    clearInterval(shown);
  }
}

function jsonOf({ revision, leases, ...counts }: TransferOutcome, users: CopiedUsers | undefined): string {
  return JSON.stringify({ ...counts, leases: leases.size, ...users, revision: Number(revision) });
}

function textOf({ keys, bytes, written, deleted, leases, revision }: TransferOutcome, isDryRun: boolean): string {
  const what = `${keys} keys (${formatBytes(bytes)}) with ${leases.size} leases`;
  const verb = isDryRun ? 'would copy' : 'copied';
  return `${verb} ${what}: ${written} written, ${deleted} deleted; as of revision ${revision}`;
}

/** Returns the key range for a prefix. An empty prefix selects all keys. */
function rangeOf(prefix: string): { readonly key: Uint8Array; readonly end: Uint8Array } {
  const key = Buffer.from(prefix);
  if (key.length === 0) return { key: Buffer.alloc(1), end: Buffer.alloc(1) };
  const end = Buffer.from(key);
  // UTF-8 never contains the byte 255, so this cannot overflow.
  end[end.length - 1]! += 1;
  return { key, end };
}

export function transferCommands(): readonly Command[] {
  return [
    transferCommand(
      'import',
      'copy all keys from a running etcd or Redis server into this cluster, with their expiry',
      'from-etcd',
    ),
    transferCommand('export', 'copy all keys from this cluster into a running etcd, with their leases', 'to-etcd'),
  ];
}

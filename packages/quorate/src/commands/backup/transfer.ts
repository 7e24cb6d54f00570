/** `import | export`: moves a live cluster's data from an etcd and to one. */
import type { Client } from '@quorate/cluster/client';
import { EtcdData, EtcdUsers } from '@quorate/engines/etcd';
import { type Command, Option } from 'commander';
import { SettingsError } from '../../config/settings-error.ts';
import { type EtcdFlags, etcdAt, ownAddress } from '../../transfer/sides.ts';
import { type TransferOutcome, transfer } from '../../transfer/transfer.ts';
import { type CopiedUsers, copyUsers } from '../../transfer/users.ts';
import { formatBytes } from '../cluster/status.ts';
import { Progress } from '../support/terminal.ts';
import { type ClientFlags, clientCommand, print, withClient } from '../support/with-client.ts';
import { importRedis } from './import-redis.ts';

const SHOW_MS = 200;
/** Of the first node of `quorate dev`. */
const OWN_REDIS = 'redis://127.0.0.1:7413';

type Direction = 'import' | 'export';

/** Of the target. */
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
    `${example} --dry-run   # what would be copied`,
    `${example} --follow    # copy, then repeat every change until Ctrl-C`,
    ...(name === 'import' ? ['quorate import --from-redis redis://10.0.0.9:6379'] : []),
  ]);
  const urls = 'http://host:2379, one or more, separated by commas';
  if (name === 'export') command.requiredOption(`--${etcd} <urls>`, urls);
  else
    command
      .option(`--${etcd} <urls>`, urls)
      .addOption(option('--from-redis <url>', 'redis://host:6379, or rediss:// for TLS', 'QUORATE_FROM_REDIS'))
      .addOption(new Option('--to-redis <url>', 'the Redis port of a node, for --from-redis').default(OWN_REDIS));
  return command
    .option('--prefix <text>', 'only keys that begin with it', '')
    .option('--dry-run', 'only count what would be copied', false)
    .option('--continue', `go on after an interruption; keys that only ${target} has are deleted`, false)
    .option('--follow', 'go on with every change until Ctrl-C, for the switch', false)
    .option('--users', 'also users and roles, for whom new passwords have to be set', false)
    .option('--json', 'machine-readable result', false)
    .addOption(option('--etcd-ca <file>', 'the authorities of an etcd with https', 'ETCDCTL_CACERT'))
    .addOption(option('--etcd-cert <file>', 'the certificate to show to it', 'ETCDCTL_CERT'))
    .addOption(option('--etcd-key <file>', 'its key', 'ETCDCTL_KEY'))
    .addOption(option('--etcd-user <name>', 'a user of etcd; ETCDCTL_PASSWORD has the password', 'ETCDCTL_USER'))
    .addOption(new Option('--etcd-password-file <file>', 'holds the password instead').hideHelp())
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
  if (fromRedis === undefined) throw new SettingsError('say where from: --from-etcd or --from-redis, with an address');
  const interrupted = new AbortController();
  process.once('SIGINT', () => interrupted.abort());
  try {
    print(await importRedis({ ...flags, fromRedis, toRedis }, interrupted.signal));
    return 0;
  } catch (error) {
    if (!interrupted.signal.aborted) throw error;
    process.stderr.write('quorate: interrupted: what was copied stays; say it again to copy all\n');
    return 130;
  }
}

async function run(name: Direction, flags: TransferFlags, client: Client, signal: AbortSignal): Promise<number> {
  const urls = (flags.fromEtcd ?? flags.toEtcd)!;
  const etcd = { at: await etcdAt(urls, flags), name: `etcd at ${urls}` };
  const own = { at: await ownAddress(client, flags, signal), name: 'this cluster' };
  const [source, target] = name === 'import' ? [etcd, own] : [own, etcd];
  const names = { source: source.name, target: target.name };
  const notice = (text: string): void => void process.stderr.write(`quorate: ${text}\n`);
  let users: CopiedUsers | undefined;
  using progress = new Progress();
  let reached: bigint | undefined;
  // Again and again, so that the last revision is not one that came too soon after another to be shown.
  const shown = setInterval(() => {
    if (reached !== undefined) progress.show(() => `copied up to revision ${reached}`);
  }, SHOW_MS);
  try {
    const outcome = await transfer({
      ...{ source: new EtcdData(source.at), target: new EtcdData(target.at), names, notice },
      range: rangeOf(flags.prefix),
      ownLeaseId: (id) => id,
      ...{ goOn: flags.continue, dryRun: flags.dryRun, follow: flags.follow, signal },
      async begin() {
        users = await copyUsers(new EtcdUsers(source.at), new EtcdUsers(target.at), {
          ...{ names, notice, commands: COMMANDS[name] },
          ...{ wanted: flags.users, goOn: flags.continue, dryRun: flags.dryRun },
        });
      },
      progress: ({ keys, bytes }, total) => progress.show(() => `${keys} of ${total} keys, ${formatBytes(bytes)}`),
      inStep(revision) {
        if (flags.follow && reached === undefined && !flags.json)
          print(`in step at revision ${revision}; follows until Ctrl-C`);
        reached = revision;
      },
    });
    print(flags.json ? jsonOf(outcome, users) : textOf(outcome, flags.dryRun));
    return outcome.isBehind ? 130 : 0;
  } catch (error) {
    if (!signal.aborted) throw error;
    process.stderr.write('quorate: interrupted: what was copied stays; go on with --continue\n');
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

/** With an empty prefix all keys, of which none is empty. */
function rangeOf(prefix: string): { readonly key: Uint8Array; readonly end: Uint8Array } {
  const key = Buffer.from(prefix);
  if (key.length === 0) return { key: Buffer.alloc(1), end: Buffer.alloc(1) };
  const end = Buffer.from(key);
  // Text has no byte of 255.
  end[end.length - 1]! += 1;
  return { key, end };
}

export function transferCommands(): readonly Command[] {
  return [
    transferCommand(
      'import',
      'copy all keys of a running etcd, or Redis, into this cluster, with the time that they have left',
      'from-etcd',
    ),
    transferCommand('export', 'copy all keys of this cluster into a running etcd, with their leases', 'to-etcd'),
  ];
}

/** `snapshot save | status | restore`: copies of the state, and new clusters from them. */
import { resolve } from 'node:path';
import { type SnapshotSummary, summarizeSnapshot } from '@quorate/cluster/core/machine';
import { restoreDataDirectory } from '@quorate/cluster/node';
import { createNodeEnv } from '@quorate/env/node';
import { Command, Option } from 'commander';
import { loadSettings } from '../../config/settings.ts';
import { formatBytes } from '../cluster/status.ts';
import { explainedInterrupt, withProgress } from '../support/terminal.ts';
import { type ClientFlags, clientCommand, print, withClient } from '../support/with-client.ts';
import { openSnapshotFile } from './etcd-snapshot-file.ts';
import { saveSnapshotFile } from './snapshot-file.ts';

function saveCommand(): Command {
  return clientCommand('save', 'write the consistent state of a running cluster to a file, without shared data')
    .argument('<file>')
    .option('--serializable', 'what one node has; needs no leader, may lack the latest writes', false)
    .action(async (file: string, flags: ClientFlags & { serializable: boolean }) => {
      const { serializable } = flags;
      process.exitCode = await withClient(flags, async (client, signal) => {
        const chunks = withProgress('saved', client.cluster.snapshot({ signal, serializable }), formatBytes);
        print(`${await saveSnapshotFile(file, chunks)} bytes in ${file}`);
        return 0;
      });
    });
}

function statusCommand(): Command {
  return new Command('status')
    .description("verify a snapshot, ours or an etcd's, and say what is in it; exit status 1 when it is damaged")
    .argument('<file>')
    .option('--json', 'machine-readable', false)
    .addOption(skipHashCheck())
    .action(async (file: string, flags: { json: boolean; skipHashCheck: boolean }) => {
      const { fileBytes, digest, chunks } = await openSnapshotFile(file, flags);
      const summary = await summarizeSnapshot(withProgress('read', chunks(), formatBytes, fileBytes));
      print(
        flags.json ? JSON.stringify({ ...summary, fileBytes, digest }, null, 2) : table(summary, fileBytes, digest),
      );
    });
}

function table(summary: SnapshotSummary, fileBytes: number, digest: string): string {
  const { revision, compactRevision, keys, leases, sizeBytes, appliedIndex, leaseEpoch, hash } = summary;
  const { users, roles, usersEnabled } = summary;
  const compacted = compactRevision < 0 ? 'never compacted' : `compacted to ${compactRevision}`;
  const rows: [string, string][] = [
    ['revision', `${revision} (${compacted})`],
    ['keys', String(keys)],
    ['leases', String(leases)],
    ...(users + roles === 0
      ? []
      : [
          ['users', `${users}, with ${roles} roles; authentication is ${usersEnabled ? 'on' : 'off'}`] satisfies [
            string,
            string,
          ],
        ]),
    ['size', `${formatBytes(sizeBytes)} in memory, ${formatBytes(fileBytes)} in the file`],
    // An etcd's log is none that a cluster of ours could go on with.
    ...(appliedIndex === 0
      ? []
      : [['log', `index ${appliedIndex}, term ${leaseEpoch} or later`] satisfies [string, string]]),
    ['hash', hash.toString(16).padStart(8, '0')],
    ['sha256', digest],
  ];
  return rows.map(([name, value]) => `${name.padEnd(9)} ${value}`).join('\n');
}

const skipHashCheck = (): Option =>
  new Option('--skip-hash-check', "take a copy of a stopped etcd's member/snap/db, which has no checksum").default(
    false,
  );

interface RestoreFlags {
  readonly config?: string;
  readonly name?: string;
  readonly dataDir?: string;
  readonly initialCluster?: string;
  readonly clusterToken?: string;
  readonly attempt?: string;
  readonly skipHashCheck: boolean;
}

function restoreCommand(): Command {
  return new Command('restore')
    .description('make the data directory of a founding member of a new cluster that begins with this state')
    .argument('<file>', "the same one for every founding member; may be an etcd's")
    .option('--config <file>', 'JSON file of settings, as for serve')
    .option('--name <text>', 'name of the member')
    .option('--data-dir <directory>', 'its data directory; must be empty, or not exist')
    .option('--initial-cluster <cluster>', 'all founding members: name=host:port,…')
    .option('--cluster-token <text>', 'keeps clusters with the same members apart')
    .option(
      '--attempt <text>',
      'tells the cluster from one that was restored from this file before; the same for all members',
    )
    .addOption(skipHashCheck())
    .action(async (file: string, { config, skipHashCheck, attempt, ...flags }: RestoreFlags) => {
      const settings = loadSettings({ flags, environment: {}, file: config });
      const { name, initialCluster, clusterToken } = settings;
      const { fileBytes, digest, chunks, etcdUsers } = await openSnapshotFile(file, { skipHashCheck });
      using env = createNodeEnv({ log: { level: 'warn' } });
      const dataDirectory = resolve(settings.dataDir);
      using _ = explainedInterrupt(`no node starts with what is in ${dataDirectory}: remove that, and repeat`);
      const origin = attempt === undefined ? digest : `${digest} ${attempt}`;
      const given = { name, dataDirectory, initialCluster, clusterToken, origin };
      const { clusterId } = await restoreDataDirectory(
        env,
        given,
        withProgress('restored', chunks(), formatBytes, fileBytes),
      );
      print(`restored ${name} of the new cluster ${clusterId} in ${dataDirectory}`);
      if (etcdUsers !== undefined && etcdUsers.users.length > 0) {
        const rule = etcdUsers.enabled ? 'requests need a name, as before' : 'authentication is off, as before';
        print(`with ${etcdUsers.users.length} users of etcd, their passwords and roles; ${rule}`);
      }
      print('do the same for every founding member, then start them with the same initial cluster and token');
    });
}

export function snapshotCommand(): Command {
  return new Command('snapshot')
    .description('copies of the state')
    .addCommand(saveCommand())
    .addCommand(statusCommand())
    .addCommand(restoreCommand());
}

/** `snapshot save`, `snapshot status` and `snapshot restore`: backup and restore of a cluster. */

import { resolve } from 'node:path';
import { type SnapshotSummary, summarizeSnapshot } from '@quorate/cluster/core/machine';
import { restoreDataDirectory } from '@quorate/cluster/node';
import { createNodeEnv } from '@quorate/env/node';
import { Command, Option } from 'commander';
import { saveSnapshotFile } from 'quorate/internal/node/snapshot-file';
import { loadSettings } from '../../config/load-settings.ts';
import { formatBytes } from '../cluster/status.ts';
import { writeError } from '../support/output.ts';
import { explainedInterrupt, withProgress } from '../support/terminal.ts';
import { type ClientFlags, clientCommand, print, withClient } from '../support/with-client.ts';
import { openSnapshotFile } from './etcd-snapshot-file.ts';
import { type RestoreFlags, withRestoreOptions } from './restore-flags.ts';

const WITHOUT_RANGES = 'a snapshot does not include the transactional key-value store';
const RANGES_TIMEOUT_MS = 2000;

function saveCommand(): Command {
  return clientCommand(
    'save',
    'back up the keys, leases and users of a running cluster to a file; quorate backup also saves the other stores',
    ['quorate snapshot save /var/backups/quorate.snapshot'],
  )
    .argument('<file>', 'file to write; only its owner can read it')
    .option(
      '--serializable',
      'read the local state of one node; works without a leader, but may miss the latest writes',
      false,
    )
    .action(async (file: string, flags: ClientFlags & { serializable: boolean }) => {
      const { serializable } = flags;
      process.exitCode = await withClient(flags, async (client, signal) => {
        const chunks = withProgress('saved', client.cluster.snapshot({ signal, serializable }), formatBytes);
        print(`${await saveSnapshotFile(file, chunks)} bytes in ${file}`);
        // The snapshot is complete, so a cluster that cannot report its ranges is no reason to fail.
        const status = await client.ranges.status({ signal, timeoutMs: RANGES_TIMEOUT_MS }).catch(() => undefined);
        if (status !== undefined && status.ranges.length > 0)
          writeError(`warning: ${WITHOUT_RANGES}: quorate backup saves every store\n`);
        return 0;
      });
    });
}

function statusCommand(): Command {
  return new Command('status')
    .description('verify a Quorate or etcd snapshot and summarise its content; exits with 1 if it is damaged')
    .argument('<file>', 'a Quorate or etcd snapshot')
    .option('--json', 'print the result as JSON', false)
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
    // A converted etcd snapshot has no log position, because Quorate cannot continue etcd's Raft log.
    ...(appliedIndex === 0
      ? []
      : [['log', `index ${appliedIndex}, term ${leaseEpoch} or later`] satisfies [string, string]]),
    ['hash', hash.toString(16).padStart(8, '0')],
    ['sha256', digest],
  ];
  return rows.map(([name, value]) => `${name.padEnd(9)} ${value}`).join('\n');
}

const skipHashCheck = (): Option =>
  new Option('--skip-hash-check', 'accept a copy of member/snap/db from a stopped etcd, which has no checksum').default(
    false,
  );

function restoreCommand(): Command {
  return withRestoreOptions(new Command('restore'))
    .description('create the data directory of one member of a new cluster from a snapshot')
    .argument('<file>', 'a Quorate or etcd snapshot; use the same file for every initial member')
    .addOption(skipHashCheck())
    .action(
      async (file: string, { config, skipHashCheck, attempt, ...flags }: RestoreFlags & { skipHashCheck: boolean }) => {
        const settings = loadSettings({ flags, environment: {}, file: config });
        const { name, initialCluster, clusterToken } = settings;
        const { fileBytes, digest, chunks, etcdUsers } = await openSnapshotFile(file, { skipHashCheck });
        using env = createNodeEnv({ log: { level: 'warn' } });
        const dataDirectory = resolve(settings.dataDir);
        using _ = explainedInterrupt(`${dataDirectory} is incomplete: remove it and run the command again`);
        const origin = attempt === undefined ? digest : `${digest} ${attempt}`;
        const given = { name, dataDirectory, initialCluster, clusterToken, origin };
        const { clusterId } = await restoreDataDirectory(
          env,
          given,
          withProgress('restored', chunks(), formatBytes, fileBytes),
        );
        print(`restored ${name} of the new cluster ${clusterId} in ${dataDirectory}`);
        if (etcdUsers !== undefined && etcdUsers.users.length > 0) {
          const rule = etcdUsers.enabled ? 'authentication is on, as before' : 'authentication is off, as before';
          print(`restored ${etcdUsers.users.length} etcd users with their passwords and roles; ${rule}`);
        }
        print(`${WITHOUT_RANGES}: if you use it, run quorate kv restore once the cluster is up`);
        print('repeat this for every initial member, then start them with the same initial cluster and token');
      },
    );
}

export function snapshotCommand(): Command {
  return new Command('snapshot')
    .description('back up and restore only the core of a cluster, or import a snapshot of etcd')
    .addCommand(saveCommand())
    .addCommand(statusCommand())
    .addCommand(restoreCommand());
}

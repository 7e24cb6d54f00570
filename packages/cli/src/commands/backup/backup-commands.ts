/** `backup` and `restore`: one file with everything that a cluster stores. */

import { resolve } from 'node:path';
import { type Client, CoreError } from '@quorate/cluster/client';
import { type BackupSummary, includesCrdt, restoreBackup, summarizeBackup } from '@quorate/cluster/node';
import { createNodeEnv } from '@quorate/env/node';
import { Command, InvalidArgumentError } from 'commander';
import { CLUSTER_BACKUP, saveSnapshotFile, verifySnapshotFile } from 'quorate/internal/node/snapshot-file';
import { loadSettings } from '../../config/load-settings.ts';
import { healthOfMembers } from '../cluster/member-health.ts';
import { formatBytes } from '../cluster/status.ts';
import { writeError } from '../support/output.ts';
import { pluralize } from '../support/pluralize.ts';
import { explainedInterrupt, withProgress, withSeconds } from '../support/terminal.ts';
import { type ClientFlags, clientCommand, print, withClient, withExamples } from '../support/with-client.ts';
import { backupSource } from './backup-source.ts';
import { type RestoreFlags, withRestoreOptions } from './restore-flags.ts';

type Optional = 'kv' | 'crdt';

interface BackupFlags extends ClientFlags {
  readonly without?: readonly Optional[];
  readonly verify: boolean;
  readonly json: boolean;
}

function storeList(text: string): readonly Optional[] {
  const names = text.split(',');
  if (names.every((name) => name === 'kv' || name === 'crdt')) return names;
  throw new InvalidArgumentError('expected kv, crdt or kv,crdt');
}

function backupCommand(): Command {
  return clientCommand(
    'backup',
    'save the core, the transactional store and the CRDT stores of a running cluster to one file',
    [
      'quorate backup /var/backups/quorate.backup',
      'quorate backup /var/backups/quorate.backup --verify   # check an existing file',
    ],
  )
    .argument('<file>', 'file to write; only its owner can read it')
    .option('--without <stores>', 'leave out kv, crdt or both, for example while they are unavailable', storeList)
    .option('--verify', 'only check the file and summarise it; exits with 1 if it is damaged', false)
    .option('--json', 'print the summary as JSON', false)
    .action(async (file: string, flags: BackupFlags) => {
      if (!flags.verify) {
        process.exitCode = await withClient(flags, (client, signal) => save(client, file, flags, signal));
        if (process.exitCode !== 0) return;
      }
      const { fileBytes, digest, hasChecksum, chunks } = await withSeconds('verifying', () =>
        verifySnapshotFile(file, CLUSTER_BACKUP),
      );
      const state = hasChecksum ? 'is intact' : 'is complete, but has no checksum';
      const summary = await summarizeBackup(withProgress('verified', chunks(), formatBytes, fileBytes));
      const head = flags.verify
        ? `${file} ${state}: ${formatBytes(fileBytes)}`
        : `saved ${formatBytes(fileBytes)} in ${file}`;
      if (flags.json) print(JSON.stringify({ ...summary, fileBytes, digest }, null, 2));
      else print([head, ...linesOf(summary), `sha256  ${digest}`].join('\n'));
    });
}

async function save(client: Client, file: string, flags: BackupFlags, signal: AbortSignal): Promise<number> {
  const { without = [] } = flags;
  const members = await healthOfMembers(client, flags, signal);
  const { address, hasCrdt, warnings } = backupSource(members, !without.includes('crdt'));
  for (const warning of warnings) writeError(`warning: ${warning}\n`);
  const saveFrom = async ({ cluster }: Client): Promise<number> => {
    const chunks = explained(cluster.backup({ signal, without }), hasCrdt);
    await saveSnapshotFile(file, withProgress('saved', chunks, formatBytes), CLUSTER_BACKUP);
    return 0;
  };
  if (address === undefined) return saveFrom(client);
  return withClient({ ...flags, endpoints: address, serializable: true }, saveFrom);
}

/** Adds what to do about a failure. Fails if the client has moved to a member that lacks the CRDT stores. */
async function* explained(chunks: AsyncIterable<Uint8Array>, needsCrdt: boolean): AsyncGenerator<Uint8Array, void> {
  try {
    let isFirst = true;
    for await (const chunk of chunks) {
      if (isFirst && needsCrdt && !includesCrdt(chunk))
        throw new Error('the member that hosts the CRDT stores stopped responding: run the command again');
      isFirst = false;
      yield chunk;
    }
  } catch (error) {
    if (!(error instanceof CoreError) || error.code !== 'unavailable') throw error;
    const advice = 'quorate health --cluster shows what is wrong; --without leaves an unavailable store out';
    throw new Error(`no backup was written: ${error.message}\n  ${advice}`, { cause: error });
  }
}

function linesOf({ takenAtMs, clusterId, revision, kvKeys, crdtBytes }: BackupSummary): readonly string[] {
  return [
    `taken   ${new Date(takenAtMs).toISOString()} from cluster ${clusterId}`,
    `core    revision ${revision}`,
    `kv      ${kvKeys === null ? 'none' : pluralize(kvKeys, 'key')}`,
    `crdt    ${crdtBytes === null ? 'none' : formatBytes(crdtBytes)}`,
  ];
}

function restoreCommand(): Command {
  const command = withExamples(new Command('restore'), [
    'quorate restore /var/backups/quorate.backup --config /etc/quorate/node.json   # on every member, while it is stopped',
  ])
    .description('create the data directory of one member of a new cluster, with all stores of a backup')
    .argument('<file>', 'a file written by quorate backup; use the same file for every initial member');
  return withRestoreOptions(command)
    .option('--kv-replicas <count>', 'replicas of each range, as for serve')
    .option('--kv-clock-bound <file>', 'use commit wait in the new cluster, as for serve')
    .action(async (file: string, { config, attempt, ...flags }: RestoreFlags) => {
      const settings = loadSettings({ flags, environment: {}, file: config });
      const { name, initialCluster, clusterToken, kvReplicas, kvClockBound } = settings;
      const { fileBytes, digest, chunks } = await withSeconds('verifying', () =>
        verifySnapshotFile(file, CLUSTER_BACKUP),
      );
      using env = createNodeEnv({ log: { level: 'warn' } });
      const dataDirectory = resolve(settings.dataDir);
      using _ = explainedInterrupt(`${dataDirectory} is incomplete: remove it and run the command again`);
      const origin = attempt === undefined ? digest : `${digest} ${attempt}`;
      const ranges = { replicas: kvReplicas, clockBound: kvClockBound === undefined ? undefined : () => undefined };
      const { clusterId, backup } = await restoreBackup(
        env,
        { name, dataDirectory, initialCluster, clusterToken, origin, ranges },
        withProgress('restored', chunks(), formatBytes, fileBytes),
      );
      print([`restored ${name} of the new cluster ${clusterId} in ${dataDirectory}`, ...linesOf(backup)].join('\n'));
      if (backup.crdtBytes !== null && settings.dataPort === undefined)
        print('to serve the CRDT stores, start the member with dataPort');
      print('repeat this for every initial member, then start them with the same initial cluster and token');
    });
}

export const backupCommands = (): readonly Command[] => [backupCommand(), restoreCommand()];

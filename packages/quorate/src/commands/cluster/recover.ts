/** `recover`: creates a new cluster from one surviving member after quorum is permanently lost. */
import { resolve } from 'node:path';
import { type RecoveryReport, recoverDataDirectory } from '@quorate/cluster/node';
import { createNodeEnv } from '@quorate/env/node';
import { Command } from 'commander';
import { loadSettings } from '../../config/settings.ts';
import { SettingsError } from '../../config/settings-error.ts';
import { explainedInterrupt, withSeconds } from '../support/terminal.ts';

interface RecoverFlags {
  readonly config?: string;
  readonly name?: string;
  readonly dataDir?: string;
  readonly initialCluster?: string;
  readonly clusterToken?: string;
}

export function recoverCommand(): Command {
  return new Command('recover')
    .description('turn a surviving member into a new one-member cluster after quorum is permanently lost')
    .option('--config <file>', 'JSON configuration file, as for serve')
    .option('--name <text>', 'name of the surviving member')
    .option('--data-dir <directory>', 'data directory of the member, which must be stopped')
    .option('--initial-cluster <cluster>', 'this member only, as name=host:port; other members join later')
    .option('--cluster-token <text>', 'distinguishes clusters that have the same members')
    .action(async ({ config, ...flags }: RecoverFlags) => {
      const { name, initialCluster, clusterToken, dataDir } = loadSettings({ flags, environment: {}, file: config });
      if (Object.keys(initialCluster).length > 1) {
        throw new SettingsError(
          `a recovered cluster starts with one member, and others join later: add --initial-cluster ${name}=${initialCluster[name]}`,
        );
      }
      using env = createNodeEnv({ log: { level: 'error' } });
      const dataDirectory = resolve(dataDir);
      using _ = explainedInterrupt('run the same command again to resume');
      const survivor = { name, dataDirectory, initialCluster, clusterToken };
      const report = await withSeconds('recovering', () => recoverDataDirectory(env, survivor));
      process.stdout.write(`${formatReport(name, dataDirectory, initialCluster, report)}\n`);
    });
}

function formatReport(
  name: string,
  directory: string,
  members: Readonly<Record<string, string>>,
  { clusterId, oldClusterId, revision, leases, lastIndex, uncommitted, damage, hadRanges, kept }: RecoveryReport,
): string {
  const lines = [
    `recovered ${name} of the new cluster ${clusterId} in ${directory}: revision ${revision}, ${leases} leases, from entry ${lastIndex} of the old log`,
    'may be missing: recent writes that the lost members acknowledged without this member',
  ];
  if (damage !== undefined) lines.push(`missing: data that was damaged on this member: ${damage}`);
  if (hadRanges)
    lines.push('missing: the transactional key-value store, which starts empty: fill it with quorate kv restore');
  if (uncommitted > 0) {
    lines.push(`kept: the last ${uncommitted} entries, which may not have been committed`);
  }
  lines.push(
    `the previous data is in ${kept}: remove it once the new cluster works`,
    `start this member as usual, then add others with empty data directories and --join ${members[name]}`,
    `never restart members of the old cluster ${oldClusterId}: the new cluster rejects them, but a majority of them would run as a separate cluster`,
  );
  return lines.join('\n');
}

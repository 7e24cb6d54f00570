/** `recover`: a new cluster from one survivor of an old one. */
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
    .description('when a majority is gone for good: make the data directory of a survivor that of a new cluster')
    .option('--config <file>', 'JSON file of settings, as for serve')
    .option('--name <text>', 'name of the member')
    .option('--data-dir <directory>', 'its data directory; no node may be running in it')
    .option('--initial-cluster <cluster>', 'this member alone: name=host:port; others join it afterwards')
    .option('--cluster-token <text>', 'keeps clusters with the same members apart')
    .action(async ({ config, ...flags }: RecoverFlags) => {
      const { name, initialCluster, clusterToken, dataDir } = loadSettings({ flags, environment: {}, file: config });
      if (Object.keys(initialCluster).length > 1) {
        throw new SettingsError(
          `the new cluster begins with one member, and others join it later: add --initial-cluster ${name}=${initialCluster[name]}`,
        );
      }
      using env = createNodeEnv({ log: { level: 'error' } });
      const dataDirectory = resolve(dataDir);
      using _ = explainedInterrupt('run the same command again, and it goes on');
      const survivor = { name, dataDirectory, initialCluster, clusterToken };
      const report = await withSeconds('recovering', () => recoverDataDirectory(env, survivor));
      process.stdout.write(`${told(name, dataDirectory, initialCluster, report)}\n`);
    });
}

function told(
  name: string,
  directory: string,
  members: Readonly<Record<string, string>>,
  { clusterId, oldClusterId, revision, leases, lastIndex, uncommitted, damage, kept }: RecoveryReport,
): string {
  const lines = [
    `recovered ${name} of the new cluster ${clusterId} in ${directory}: revision ${revision}, ${leases} leases, from entry ${lastIndex} of the old log`,
    'may be missing: the last writes that the lost members had acknowledged without this one',
  ];
  if (damage !== undefined) lines.push(`missing: what this member itself had lost: ${damage}`);
  if (uncommitted > 0) {
    lines.push(`kept: the last ${uncommitted} entries, of which it is not known whether they were committed`);
  }
  lines.push(
    `what was there before is in ${kept}: remove it when all is well`,
    `start it as always; then let others join it, with empty directories: --join ${members[name]}`,
    `never start members of the old cluster ${oldClusterId} again: they are refused here, but a majority of them would go on by itself`,
  );
  return lines.join('\n');
}

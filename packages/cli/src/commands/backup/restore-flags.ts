import type { Command } from 'commander';

/** The flags of `restore` and `snapshot restore`. */
export interface RestoreFlags {
  readonly config?: string;
  readonly name?: string;
  readonly dataDir?: string;
  readonly initialCluster?: string;
  readonly clusterToken?: string;
  readonly attempt?: string;
}

export function withRestoreOptions(command: Command): Command {
  return command
    .option('--config <file>', 'JSON configuration file, as for serve')
    .option('--name <text>', 'name of the member')
    .option('--data-dir <directory>', 'data directory to create; must be empty or not exist')
    .option('--initial-cluster <cluster>', 'all initial members: name=host:port,…')
    .option('--cluster-token <text>', 'distinguishes clusters that have the same members')
    .option(
      '--attempt <text>',
      'distinguishes this restore from an earlier one of the same file; use the same value for every member',
    );
}

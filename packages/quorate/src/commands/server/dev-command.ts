import { Command } from 'commander';
import { settingTable } from '../../config/settings.ts';
import { runDev } from '../../dev/run-dev.ts';
import { wholeNumber } from '../support/arguments.ts';

export function devCommand(): Command {
  return new Command('dev')
    .description('start a cluster of separate processes on this machine, and supervise it')
    .option('--nodes <count>', 'how many nodes', wholeNumber(1), 3)
    .option('--data <directory>', 'where the cluster keeps its data', '.quorate/dev')
    .option('--base-port <port>', 'node i listens from this + 10·i on', wholeNumber(1), 7400)
    .option('--fresh', 'forget the data of an earlier run', false)
    .option('--tls', 'with certificates, and TLS for all', false)
    .option('--verbose', 'print the node logs instead of writing them to files in the data directory', false)
    .option('--etcd-version <version>', settingTable.etcdVersion.help)
    .action(
      async (options: {
        nodes: number;
        data: string;
        basePort: number;
        fresh: boolean;
        tls: boolean;
        verbose: boolean;
        etcdVersion?: string;
      }) => {
        process.exitCode = await runDev({ ...options, directory: options.data });
      },
    );
}

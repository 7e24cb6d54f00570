import { Command } from 'commander';
import { settingTable } from 'quorate/internal/config/setting-table';
import { runDev } from '../../dev/run-dev.ts';
import { wholeNumber } from '../support/arguments.ts';
import { withExamples } from '../support/with-client.ts';

export function devCommand(): Command {
  return withExamples(new Command('dev'), ['quorate dev', 'quorate dev --nodes 5 --fresh --verbose'])
    .description('run a local development cluster, and restart nodes that exit')
    .option('--nodes <count>', 'number of nodes', wholeNumber(1), 3)
    .option('--data <directory>', 'directory for the data and logs of the cluster', '.quorate/dev')
    .option('--base-port <port>', 'node i uses the eight ports starting at this port + 10 × i', wholeNumber(1), 7400)
    .option('--fresh', 'delete the data of an earlier run before starting', false)
    .option('--tls', 'generate certificates and require TLS on all ports', false)
    .option('--verbose', 'print the node logs instead of writing them to files in the data directory', false)
    .option('--etcd-version <version>', settingTable.etcdVersion.help)
    .option(
      '--app <file>',
      "also run two instances of this script with QUORATE_ENGINE and PORT set; each calls process.send({ kind: 'ready' })",
    )
    .action(
      async (options: {
        nodes: number;
        data: string;
        basePort: number;
        fresh: boolean;
        tls: boolean;
        verbose: boolean;
        etcdVersion?: string;
        app?: string;
      }) => {
        process.exitCode = await runDev({ ...options, directory: options.data });
      },
    );
}

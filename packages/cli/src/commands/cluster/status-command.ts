import { Command, Option } from 'commander';
import type { ClientTlsFlags } from 'quorate/internal/config/tls-settings';
import { addresses, seconds } from '../support/arguments.ts';
import { withTlsOptions } from '../support/tls-flags.ts';
import { runStatus } from './status.ts';

const DEFAULT_HTTP = '127.0.0.1:7411,127.0.0.1:7421,127.0.0.1:7431';

export function statusCommand(): Command {
  return withTlsOptions(new Command('status'))
    .description('show the role, term, log indexes and replication lag of each node')
    .option('--endpoints <list>', 'HTTP addresses of the nodes: host:port,…', addresses, DEFAULT_HTTP)
    .addOption(
      new Option('--native <list>', 'use native protocol addresses instead, as other commands do; omits the PID')
        .env('QUORATE_ENDPOINTS')
        .argParser(addresses),
    )
    .option('--json', 'print the result as JSON', false)
    .option('--timeout <seconds>', 'timeout for each node', seconds, 2)
    .action(
      async (
        options: ClientTlsFlags & { endpoints: string; native?: string; json: boolean; timeout: number },
        command: Command,
      ) => {
        // An explicit --endpoints flag takes precedence over QUORATE_ENDPOINTS.
        const native = command.getOptionValueSource('endpoints') === 'default' ? options.native : undefined;
        process.exitCode = await runStatus({
          endpoints: (native ?? options.endpoints).split(',').filter((endpoint) => endpoint !== ''),
          native: native !== undefined,
          json: options.json,
          tls: options,
          timeoutMs: Math.ceil(options.timeout * 1000),
        });
      },
    );
}

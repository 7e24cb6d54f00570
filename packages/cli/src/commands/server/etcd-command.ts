import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { settingTable } from 'quorate/internal/config/setting-table';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { refuseGarbledVariables } from 'quorate/internal/config/variables';
import { type StartNodeSettings, startServer } from 'quorate/internal/node/start-node';
import { version } from 'quorate/internal/version';
import { variableName } from '../../config/load-settings.ts';
import { ownSettings } from '../../etcd-flags/own-settings.ts';
import { ParsedFlags } from '../../etcd-flags/parsed-flags.ts';
import { ETCD_FLAGS } from '../../etcd-flags/table.ts';
import { translate } from '../../etcd-flags/translate.ts';
import { withExamples } from '../support/with-client.ts';
import { exitSoon, ignoreSighup, runNode } from './serve.ts';

const VERSION_VARIABLE = variableName('etcdVersion');

export function etcdCommand(): Command {
  return (
    withExamples(new Command('etcd'), [
      'quorate etcd --name a --data-dir /var/lib/quorate',
      'quorate etcd --listen-client-urls http://10.0.0.1:2379,http://127.0.0.1:2379 --advertise-client-urls http://10.0.0.1:2379',
    ])
      .description('run one node as a replacement for etcd, with its flags, ETCD_* variables and ports')
      .argument('[flags...]', `supported flags of etcd 3.4 to 3.6: ${supportedFlags().join(' ')}`)
      .allowUnknownOption()
      // No -h alias, because commander would match it in -heartbeat-interval.
      .helpOption('--help', 'display help for command')
      .option('--version', 'print the emulated etcd version')
      .option('--etcd-version <version>', `${settingTable.etcdVersion.help}; also ${VERSION_VARIABLE}`)
      .action(async (words: string[], options: { version?: boolean; etcdVersion?: string }, command: Command) => {
        const etcdVersion = options.etcdVersion ?? process.env[VERSION_VARIABLE];
        if (words.includes('-h')) command.help();
        if (options.version === true || words.includes('-version')) {
          const { ETCD_VERSION } = await import('@quorate/gateways/etcd');
          process.stdout.write(`etcd Version: ${etcdVersion ?? ETCD_VERSION}\nQuorate: ${version}\n`);
          return;
        }
        process.exitCode = await runNode(() => {
          refuseGarbledVariables(
            process.env,
            Object.keys(process.env).filter((name) => name.startsWith('ETCD_')),
          );
          const given = new ParsedFlags(words, process.env);
          for (const note of given.notes) process.stderr.write(`quorate etcd: ${note}\n`);
          const { settings, listeners } = translate(given);
          expectNoEtcd(settings);
          const all = { ...ownSettings(process.env), ...settings, etcdVersion };
          ignoreSighup(all);
          return { name: settings.name, start: () => startServer(all, listeners) };
        });
        exitSoon();
      })
  );
}

/**
 * Refuses etcd's own data directory. The node would start empty next to etcd's files, and the data would appear lost.
 */
function expectNoEtcd({ dataDir: directory, clusterToken }: StartNodeSettings): void {
  const data = join(directory, 'member/snap/db');
  if (!existsSync(data)) return;
  throw new SettingsError(
    `${directory} contains etcd's data, which must be migrated to a new directory: run "quorate snapshot restore ${data} --skip-hash-check --cluster-token ${clusterToken}" with --name, --data-dir and --initial-cluster`,
  );
}

function supportedFlags(): string[] {
  return Object.keys(ETCD_FLAGS).flatMap((name) => (ETCD_FLAGS[name]!.kind === 'supported' ? [`--${name}`] : []));
}

import { Command, Option } from 'commander';
import { settingKeys, settingTable } from 'quorate/internal/config/setting-table';
import { flagName } from '../../config/load-settings.ts';
import { exitSoon, runServe } from './serve.ts';

export function serveCommand(): Command {
  const command = new Command('serve')
    .description('run one node, configured by flags, QUORATE_* variables or a configuration file')
    .option('--config <file>', 'JSON configuration file, whose keys are the flags in camel case');
  for (const key of settingKeys) {
    const { kind, help, fallback, isSecret } = settingTable[key];
    if (isSecret === true) continue;
    const shown =
      fallback === undefined || (typeof fallback === 'object' && Object.keys(fallback).length === 0)
        ? ''
        : ` (default ${String(fallback)})`;
    command.addOption(
      new Option(
        kind === 'flag'
          ? `--${flagName(key)}`
          : `--${flagName(key)} <${kind === 'exact' ? 'text' : typeof kind === 'string' ? kind : kind.join('|')}>`,
        help + shown,
      ),
    );
  }
  return command.action(async (options: Record<string, unknown>) => {
    const { config, ...flags } = options;
    process.exitCode = await runServe({ flags, environment: process.env, file: config as string | undefined });
    exitSoon();
  });
}
